package shop;

import java.time.Instant;
import java.util.List;
import java.util.stream.Collectors;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PatchMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.RequestParam;
import org.springframework.web.bind.annotation.RestController;
import shop.ShopMapper.Book;
import shop.ShopMapper.Draft;
import shop.ShopMapper.Line;
import shop.ShopMapper.Purchase;

/** The endpoints of the service benchmark on Spring Boot and MyBatis, with their default settings. */
@SpringBootApplication
@RestController
public class Shop {
    record Customer(long id, String name) {}

    record PurchaseView(long id, int total, Instant createdAt, Customer customer, List<Line> lines) {}

    private final ShopMapper mapper;

    Shop(ShopMapper mapper) {
        this.mapper = mapper;
    }

    public static void main(String[] arguments) {
        SpringApplication.run(Shop.class, arguments);
    }

    @GetMapping("/books/{id}")
    Book read(@PathVariable long id) {
        return mapper.read(id);
    }

    @GetMapping("/books")
    List<Book> page(@RequestParam long after) {
        return mapper.page(after);
    }

    @PostMapping("/books")
    Book add(@RequestBody Draft draft) {
        mapper.insert(draft);
        return mapper.read(draft.id);
    }

    @PatchMapping("/books/{id}")
    Book edit(@PathVariable long id, @RequestBody Draft draft) {
        draft.id = id;
        mapper.update(draft);
        return mapper.read(id);
    }

    @GetMapping("/purchases")
    List<PurchaseView> purchases(@RequestParam long after) {
        List<Purchase> rows = mapper.purchases(after);
        if (rows.isEmpty()) {
            return List.of();
        }
        var lines = mapper.lines(rows.stream().map(Purchase::id).toList()).stream()
                .collect(Collectors.groupingBy(Line::purchaseId));
        return rows.stream()
                .map(row -> new PurchaseView(row.id(), row.total(), row.createdAt(),
                        new Customer(row.customerId(), row.name()), lines.getOrDefault(row.id(), List.of())))
                .toList();
    }
}
