// Node's mysql2 pool. run.py describes the input and the output.
const { readFileSync } = require("node:fs");
const { setTimeout } = require("node:timers/promises");
const mysql = require("mysql2/promise");

const { env } = process;
const pool = mysql.createPool({
  host: env.APP_HOST,
  port: env.APP_PORT,
  user: env.APP_USER,
  password: env.APP_PASSWORD,
  database: "lossless_drill",
  ssl: { ca: readFileSync(env.APP_CA) },
  connectTimeout: 20000,
  enableKeepAlive: true,
});

async function main() {
  for (let id = Number(env.APP_FIRST_ID); ; id++) {
    const began = Date.now();
    let [stage, error, connection] = ["connect", "", undefined];
    try {
      connection = await pool.getConnection();
      stage = "unchanged";
      await connection.beginTransaction();
      await connection.query("INSERT INTO request VALUES (?, 0)", [id]);
      stage = "changed";
      await connection.query("UPDATE request SET done = 1 WHERE id = ?", [id]);
      stage = "commit";
      await connection.commit();
      stage = "done";
      connection.release();
    } catch (failure) {
      error = failure.code ?? failure.message;
      connection?.destroy();
    }
    console.log(`${began} ${Date.now()} ${id} ${stage} ${error}`);
    await setTimeout(Number(env.APP_PAUSE_MS));
  }
}

main();
