package shop;

import java.time.Instant;
import java.util.List;
import org.apache.ibatis.annotations.Insert;
import org.apache.ibatis.annotations.Mapper;
import org.apache.ibatis.annotations.Options;
import org.apache.ibatis.annotations.Select;
import org.apache.ibatis.annotations.Update;

/** The statements, which are those of the peers in Rust. */
@Mapper
public interface ShopMapper {
    record Book(long id, String title, int price, Instant createdAt, Instant updatedAt) {}

    record Purchase(long id, int total, Instant createdAt, long customerId, String name) {}

    record Line(long id, long purchaseId, String product, int quantity) {}

    class Draft {
        public Long id;
        public String title;
        public int price;
    }

    @Select("SELECT id, title, price, created_at, updated_at FROM book WHERE id = #{id}")
    Book read(long id);

    @Select("SELECT id, title, price, created_at, updated_at FROM book WHERE id > #{after} ORDER BY id LIMIT 20")
    List<Book> page(long after);

    @Insert("INSERT INTO book (title, price) VALUES (#{title}, #{price})")
    @Options(useGeneratedKeys = true, keyProperty = "id")
    void insert(Draft draft);

    @Update("UPDATE book SET title = #{title}, price = #{price} WHERE id = #{id}")
    void update(Draft draft);

    @Select("""
            SELECT p.id, total, created_at, customer_id, name FROM purchase p
            LEFT JOIN customer c ON c.id = customer_id WHERE p.id > #{after} ORDER BY p.id LIMIT 20""")
    List<Purchase> purchases(long after);

    @Select("""
            <script>SELECT id, purchase_id, product, quantity FROM line WHERE purchase_id IN
            <foreach collection="ids" item="id" open="(" separator="," close=")">#{id}</foreach>
            ORDER BY id</script>""")
    List<Line> lines(List<Long> ids);
}
