CREATE TABLE "item" (
  "shop" TEXT /* char(4) */ NOT NULL CHECK (length("shop") <= 4),
  "no" INTEGER /* int unsigned */ NOT NULL CHECK ("no" BETWEEN 0 AND 4294967295),
  "name" TEXT /* varchar(255) */ NOT NULL DEFAULT 'it''s' CHECK (length("name") <= 255),
  "price" TEXT /* decimal(8,2) */ NOT NULL DEFAULT '1.50' CHECK ("price" GLOB '*[0-9].??' AND ltrim("price", '-') NOT GLOB '*[^0-9.]*' AND length(ltrim("price", '-0')) <= 9),
  "gross" TEXT /* decimal(10,2) */ AS (iif((CAST("price" AS NUMERIC) * 6 * 1.0 / 5) IS NULL, NULL, printf('%.2f', CAST("price" AS NUMERIC) * 6 * 1.0 / 5))) STORED CHECK ("gross" GLOB '*[0-9].??' AND ltrim("gross", '-') NOT GLOB '*[^0-9.]*' AND length(ltrim("gross", '-0')) <= 11),
  "is_late" INTEGER /* tinyint(1) */ AS (iif("no" > 9, 1, 0)) VIRTUAL CHECK ("is_late" BETWEEN -128 AND 127),
  "is_sold" INTEGER /* tinyint(1) */ NOT NULL DEFAULT 1 CHECK ("is_sold" BETWEEN -128 AND 127),
  "weight" REAL /* float */ NOT NULL DEFAULT 1.0000000149011612e-1,
  "changed" TEXT /* datetime(6) */ NOT NULL DEFAULT (substr(strftime('%Y-%m-%dT%H:%M:%f000', 'now'), 1, 26) || '') CHECK ("changed" GLOB '????-??-??T??:??:??.??????'),
  "maker" INTEGER /* bigint unsigned */ NOT NULL CHECK ("maker" >= 0),
  "owner" INTEGER /* bigint unsigned */ CHECK ("owner" >= 0),
  PRIMARY KEY ("shop", "no"),
  CONSTRAINT "fk_maker_rust_types_id" FOREIGN KEY ("maker") REFERENCES "rust_types" ("id"),
  CONSTRAINT "owner_key" FOREIGN KEY ("owner") REFERENCES "rust_types" ("id") ON DELETE SET NULL ON UPDATE CASCADE,
  CONSTRAINT "cheap" CHECK (CAST("price" AS NUMERIC) < 1000),
  CHECK (length("name") > 0  AND  octet_length("name") < 99),
  CHECK (CAST("price" AS NUMERIC) >= 0)
) STRICT;
CREATE INDEX "item.by_price" ON "item" ("price" DESC, "name");
CREATE UNIQUE INDEX "item.by_start" ON "item" ("shop", substr("name", 1, 4));
CREATE UNIQUE INDEX "item.name_idx" ON "item" ("name");
CREATE INDEX "item.changed_idx" ON "item" ("changed");
CREATE INDEX "item.fk_maker_rust_types_id" ON "item" ("maker");
CREATE INDEX "item.owner_key" ON "item" ("owner");
CREATE TABLE "rust_types" (
  "id" INTEGER /* bigint unsigned */ PRIMARY KEY AUTOINCREMENT CHECK ("id" >= 0),
  "a_bool" INTEGER /* tinyint(1) */ NOT NULL CHECK ("a_bool" BETWEEN -128 AND 127),
  "an_i8" INTEGER /* tinyint */ NOT NULL CHECK ("an_i8" BETWEEN -128 AND 127),
  "an_i16" INTEGER /* smallint */ NOT NULL CHECK ("an_i16" BETWEEN -32768 AND 32767),
  "an_i32" INTEGER /* int */ NOT NULL CHECK ("an_i32" BETWEEN -2147483648 AND 2147483647),
  "an_i64" INTEGER /* bigint */,
  "a_u8" INTEGER /* tinyint unsigned */ NOT NULL CHECK ("a_u8" BETWEEN 0 AND 255),
  "a_u16" INTEGER /* smallint unsigned */ NOT NULL CHECK ("a_u16" BETWEEN 0 AND 65535),
  "a_u32" INTEGER /* int unsigned */ NOT NULL CHECK ("a_u32" BETWEEN 0 AND 4294967295),
  "an_f32" REAL /* float */ NOT NULL,
  "an_f64" REAL /* double */ NOT NULL,
  "a_char" TEXT /* char(1) */ NOT NULL CHECK (length("a_char") <= 1),
  "string" TEXT /* varchar(255) */ NOT NULL CHECK (length("string") <= 255),
  "bytes" BLOB /* blob */ NOT NULL CHECK (length(CAST("bytes" AS BLOB)) <= 65535),
  "decimal" TEXT /* decimal(18,4) */ NOT NULL CHECK ("decimal" GLOB '*[0-9].????' AND ltrim("decimal", '-') NOT GLOB '*[^0-9.]*' AND length(ltrim("decimal", '-0')) <= 19),
  "date" TEXT /* date */ NOT NULL CHECK ("date" GLOB '????-??-??'),
  "time" INTEGER /* time(6) */ NOT NULL,
  "delta" INTEGER /* time(6) */ NOT NULL,
  "naive" TEXT /* datetime(6) */ NOT NULL CHECK ("naive" GLOB '????-??-??T??:??:??.??????'),
  "utc" TEXT /* datetime(6) */ NOT NULL CHECK ("utc" GLOB '????-??-??T??:??:??.??????'),
  "primitive" TEXT /* datetime(6) */ NOT NULL CHECK ("primitive" GLOB '????-??-??T??:??:??.??????'),
  "offset" TEXT /* datetime(6) */ NOT NULL CHECK ("offset" GLOB '????-??-??T??:??:??.??????'),
  "uuid" BLOB /* binary(16) */ NOT NULL CHECK (length("uuid") <= 16),
  "value" TEXT /* json */ NOT NULL CHECK (("value" IS NULL OR json_valid("value"))),
  "list" TEXT /* json */ NOT NULL CHECK (("list" IS NULL OR json_valid("list"))),
  "mood" TEXT /* enum */ NOT NULL CHECK ("mood" IN ('Calm', 'it''s')),
  "level" INTEGER /* smallint */ NOT NULL CHECK ("level" BETWEEN -32768 AND 32767)
) STRICT;
CREATE TABLE "sql_types" (
  "medium" INTEGER /* mediumint(6) unsigned zerofill */ NOT NULL CHECK ("medium" BETWEEN 0 AND 16777215),
  "big" TEXT /* decimal(20,4) */ NOT NULL CHECK ("big" GLOB '*[0-9].????' AND ltrim("big", '-') NOT GLOB '*[^0-9.]*' AND length(ltrim("big", '-0')) <= 21),
  "whole" TEXT /* decimal(5,0) unsigned */ NOT NULL CHECK ("whole" GLOB '*[0-9]' AND ltrim("whole", '-') NOT GLOB '*[^0-9]*' AND length(ltrim("whole", '-0')) <= 5 AND "whole" NOT LIKE '-%'),
  "rounded" REAL /* float(8,3) */ NOT NULL,
  "flags" INTEGER /* bit(3) */ NOT NULL DEFAULT 5,
  "year" INTEGER /* year */ NOT NULL,
  "token" TEXT /* char(36) */ NOT NULL DEFAULT (lower(printf('%s-%s-4%.3s-a%.3s-%s', hex(randomblob(4)), hex(randomblob(2)), hex(randomblob(2)), hex(randomblob(2)), hex(randomblob(6))))) CHECK (length("token") <= 36),
  "body" TEXT /* text */ NOT NULL COLLATE NOCASE CHECK (length(CAST("body" AS BLOB)) <= 65535),
  "short" BLOB /* varbinary(9) */ NOT NULL DEFAULT (CAST(x'00ff' AS BLOB)) CHECK (length("short") <= 9),
  "long" BLOB /* longblob */ NOT NULL CHECK (length(CAST("long" AS BLOB)) <= 4294967295),
  "tags" TEXT /* set */ NOT NULL DEFAULT 'a,b',
  "lap" INTEGER /* time(2) */ NOT NULL DEFAULT 3723500000,
  "start" TEXT /* datetime(3) */ NOT NULL DEFAULT '2024-01-31T10:00:00.000' CHECK ("start" GLOB '????-??-??T??:??:??.???'),
  "seen" TEXT /* timestamp(6) */ NOT NULL DEFAULT (substr(strftime('%Y-%m-%dT%H:%M:%f000', 'now'), 1, 26) || 'Z') CHECK ("seen" GLOB '????-??-??T??:??:??.??????Z')
) STRICT;
