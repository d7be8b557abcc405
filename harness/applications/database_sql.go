// Go's database/sql. run.py describes the input and the output.
package main

import (
	"crypto/tls"
	"crypto/x509"
	"database/sql"
	"fmt"
	"os"
	"strconv"
	"time"

	"github.com/go-sql-driver/mysql"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func request(pool *sql.DB, id int) (string, error) {
	tx, err := pool.Begin()
	if err != nil {
		return "connect", err
	}
	defer tx.Rollback()
	if _, err = tx.Exec("INSERT INTO request VALUES (?, 0)", id); err != nil {
		return "unchanged", err
	}
	if _, err = tx.Exec("UPDATE request SET done = 1 WHERE id = ?", id); err != nil {
		return "changed", err
	}
	if err = tx.Commit(); err != nil {
		return "commit", err
	}
	return "done", nil
}

func main() {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(must(os.ReadFile(os.Getenv("APP_CA"))))
	must(0, mysql.RegisterTLSConfig("cluster", &tls.Config{RootCAs: roots}))
	address := os.ExpandEnv("$APP_USER:$APP_PASSWORD@tcp($APP_HOST:$APP_PORT)/lossless_drill")
	pool := must(sql.Open("mysql", address+"?tls=cluster&timeout=20s&readTimeout=30s&rejectReadOnly=true"))
	for id := must(strconv.Atoi(os.Getenv("APP_FIRST_ID"))); ; id++ {
		began, text := time.Now().UnixMilli(), ""
		stage, err := request(pool, id)
		if err != nil {
			text = err.Error()
		}
		fmt.Println(began, time.Now().UnixMilli(), id, stage, text)
		time.Sleep(must(time.ParseDuration(os.Getenv("APP_PAUSE_MS") + "ms")))
	}
}
