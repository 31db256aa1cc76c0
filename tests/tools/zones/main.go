// Writes and reads times through go-sql-driver, for tests/orm/tests/zones/drivers.rs.
//
// Each line of the input is "write DSN" or "read DSN". The answer to a read has all times of the
// table, in seconds since 1970.
package main

import (
	"bufio"
	"database/sql"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	_ "github.com/go-sql-driver/mysql"
)

func main() {
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		action, dsn, _ := strings.Cut(input.Text(), " ")
		if err := run(action, dsn); err != nil {
			log.Fatal(err)
		}
		fmt.Println()
	}
}

func run(action, dsn string) error {
	db, err := sql.Open("mysql", dsn)
	if err != nil {
		return err
	}
	defer db.Close()
	if action == "write" {
		now := time.Now()
		_, err := db.Exec("INSERT INTO moment (created, stamped) VALUES (?, ?)", now, now)
		return err
	}
	rows, err := db.Query("SELECT created, stamped, filled, filled_stamp FROM moment ORDER BY id")
	if err != nil {
		return err
	}
	for rows.Next() {
		var times [4]time.Time
		if err := rows.Scan(&times[0], &times[1], &times[2], &times[3]); err != nil {
			return err
		}
		for _, each := range times {
			fmt.Print(each.Unix(), " ")
		}
	}
	return rows.Err()
}
