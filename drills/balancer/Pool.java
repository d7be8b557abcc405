import com.zaxxer.hikari.HikariConfig;
import com.zaxxer.hikari.HikariDataSource;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Inserts rows through a HikariCP pool with default settings and no failover logic.
 *
 * <p>Arguments: JDBC URL, user, table. Standard input: the password; the program ends when the input does. Prints one
 * line per statement: Unix time in milliseconds, row id, server UUID or "-", MySQL error code.
 */
public class Pool {
    private static final int THREADS = 4;
    private static final int PAUSE_MILLISECONDS = 25;
    private static final AtomicLong NEXT_ID = new AtomicLong();

    public static void main(String[] arguments) throws Exception {
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        HikariConfig config = new HikariConfig();
        config.setJdbcUrl(arguments[0]);
        config.setUsername(arguments[1]);
        config.setPassword(input.readLine());
        HikariDataSource pool = new HikariDataSource(config);
        for (int number = 0; number < THREADS; number++) {
            Thread thread = new Thread(() -> write(pool, arguments[2]));
            thread.setDaemon(true);
            thread.start();
        }
        input.readLine();
    }

    private static void write(HikariDataSource pool, String table) {
        while (true) {
            long id = NEXT_ID.incrementAndGet();
            String outcome;
            try (Connection connection = pool.getConnection(); Statement statement = connection.createStatement()) {
                ResultSet server = statement.executeQuery("SELECT @@server_uuid");
                server.next();
                outcome = server.getString(1) + " 0";
                statement.executeUpdate("INSERT INTO " + table + " VALUES (" + id + ")");
            } catch (SQLException error) {
                outcome = "- " + error.getErrorCode();
            }
            System.out.println(System.currentTimeMillis() + " " + id + " " + outcome);
            try {
                Thread.sleep(PAUSE_MILLISECONDS);
            } catch (InterruptedException interrupted) {
                return;
            }
        }
    }
}
