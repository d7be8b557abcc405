import com.zaxxer.hikari.HikariConfig;
import com.zaxxer.hikari.HikariDataSource;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.Map;

/** JDBC with HikariCP. run.py describes the input and the output. */
public class Hikari {
    public static void main(String[] arguments) throws Exception {
        Map<String, String> env = System.getenv();
        System.setProperty("com.zaxxer.hikari.aliveBypassWindowMs", "-1");
        HikariConfig config = new HikariConfig();
        config.setJdbcUrl("jdbc:mariadb://" + env.get("APP_HOST") + ":" + env.get("APP_PORT")
            + "/lossless_drill?connectTimeout=20000&socketTimeout=30000&useSsl=true&serverSslCert=" + env.get("APP_CA"));
        config.setUsername(env.get("APP_USER"));
        config.setPassword(env.get("APP_PASSWORD"));
        config.setAutoCommit(false);
        config.setMaximumPoolSize(3);
        HikariDataSource pool = new HikariDataSource(config);
        for (long id = Long.parseLong(env.get("APP_FIRST_ID")); ; id++) {
            String stage = "connect", error = "";
            long began = System.currentTimeMillis();
            try (Connection connection = pool.getConnection(); Statement statement = connection.createStatement()) {
                stage = "unchanged";
                statement.executeUpdate("INSERT INTO request VALUES (" + id + ", 0)");
                stage = "changed";
                statement.executeUpdate("UPDATE request SET done = 1 WHERE id = " + id);
                stage = "commit";
                connection.commit();
                stage = "done";
            } catch (SQLException failure) {
                error = failure.getClass().getSimpleName() + " " + failure.getSQLState();
            }
            System.out.println(began + " " + System.currentTimeMillis() + " " + id + " " + stage + " " + error);
            Thread.sleep(Long.parseLong(env.get("APP_PAUSE_MS")));
        }
    }
}
