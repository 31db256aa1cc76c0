import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Timestamp;
import java.time.Instant;
import java.time.LocalDateTime;
import java.time.ZoneId;

/**
 * Does what main.go does, through Connector/J. The argument names the type of its times: Timestamp
 * or LocalDateTime.
 */
public class Client {
    public static void main(String[] arguments) throws Exception {
        boolean isLocal = arguments[0].equals("LocalDateTime");
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = input.readLine()) != null; ) {
            String[] words = line.split(" ", 2);
            try (Connection connection = DriverManager.getConnection(words[1])) {
                System.out.println(words[0].equals("write") ? write(connection, isLocal) : read(connection, isLocal));
            }
        }
    }

    private static String write(Connection connection, boolean isLocal) throws SQLException {
        Object now = isLocal ? LocalDateTime.now() : Timestamp.from(Instant.now());
        PreparedStatement insert = connection.prepareStatement("INSERT INTO moment (created, stamped) VALUES (?, ?)");
        insert.setObject(1, now);
        insert.setObject(2, now);
        insert.execute();
        return "";
    }

    private static String read(Connection connection, boolean isLocal) throws SQLException {
        String query = "SELECT created, stamped, filled, filled_stamp FROM moment ORDER BY id";
        StringBuilder times = new StringBuilder();
        for (ResultSet rows = connection.createStatement().executeQuery(query); rows.next(); ) {
            for (int column = 1; column <= 4; column++) {
                Instant time = isLocal
                        ? rows.getObject(column, LocalDateTime.class).atZone(ZoneId.systemDefault()).toInstant()
                        : rows.getTimestamp(column).toInstant();
                times.append(time.getEpochSecond()).append(' ');
            }
        }
        return times.toString();
    }
}
