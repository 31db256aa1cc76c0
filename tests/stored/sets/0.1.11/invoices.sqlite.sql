PRAGMA foreign_keys=OFF;
BEGIN TRANSACTION;
CREATE TABLE IF NOT EXISTS "customer" (
  "id" INTEGER /* bigint unsigned */ PRIMARY KEY AUTOINCREMENT CHECK ("id" >= 0),
  "name" TEXT /* varchar(80) */ NOT NULL CHECK (length("name") <= 80),
  "token" BLOB /* binary(16) */ NOT NULL CHECK (length("token") <= 16),
  "active" INTEGER /* tinyint(1) */ NOT NULL DEFAULT 1 CHECK ("active" BETWEEN -128 AND 127),
  "born" TEXT /* date */ CHECK ("born" GLOB '????-??-??'),
  "deleted_at" TEXT /* timestamp */ CHECK ("deleted_at" GLOB '????-??-??T??:??:??Z')
) STRICT;
INSERT INTO customer VALUES(1,'Ada',X'00000010000000000000000000000000',1,'1815-12-10',NULL);
INSERT INTO customer VALUES(2,'李雷 🙂',X'00000020000000000000000000000000',0,NULL,NULL);
INSERT INTO customer VALUES(3,'O''Neil \ "x"',X'00000030000000000000000000000000',1,NULL,'2026-02-01T10:00:00Z');
CREATE TABLE IF NOT EXISTS "invoice" (
  "id" INTEGER /* int unsigned */ PRIMARY KEY AUTOINCREMENT CHECK ("id" BETWEEN 0 AND 4294967295),
  "customer_id" INTEGER /* bigint unsigned */ NOT NULL CHECK ("customer_id" >= 0),
  "stage" TEXT /* enum */ NOT NULL CHECK ("stage" IN ('Draft', 'Paid', 'Sent')),
  "total" TEXT /* decimal(12,3) */ NOT NULL CHECK ("total" GLOB '*[0-9].???' AND ltrim("total", '-') NOT GLOB '*[^0-9.]*' AND length(ltrim("total", '-0')) <= 13),
  "fee" TEXT /* decimal(6,2) */ NOT NULL CHECK ("fee" GLOB '*[0-9].??' AND ltrim("fee", '-') NOT GLOB '*[^0-9.]*' AND length(ltrim("fee", '-0')) <= 7),
  "weight" REAL /* double */ NOT NULL,
  "grade" TEXT /* char(1) */ NOT NULL CHECK (length("grade") <= 1),
  "small" INTEGER /* tinyint */ NOT NULL CHECK ("small" BETWEEN -128 AND 127),
  "made_at" TEXT /* datetime(6) */ NOT NULL CHECK ("made_at" GLOB '????-??-??T??:??:??.??????'),
  "paid_at" TEXT /* timestamp */ CHECK ("paid_at" GLOB '????-??-??T??:??:??Z'),
  "opens" INTEGER /* time */ NOT NULL,
  "scan" BLOB /* blob */ NOT NULL CHECK (length(CAST("scan" AS BLOB)) <= 65535),
  "extra" TEXT /* json */ NOT NULL CHECK (("extra" IS NULL OR json_valid("extra"))),
  "note" TEXT /* text */ CHECK (length(CAST("note" AS BLOB)) <= 65535),
  CONSTRAINT "fk_customer_id_customer_id" FOREIGN KEY ("customer_id") REFERENCES "customer" ("id") ON DELETE CASCADE,
  CHECK (CAST("total" AS NUMERIC) >= 0)
) STRICT;
INSERT INTO invoice VALUES(1,2,'Paid','100.500','7.50',0.10000000000000000555,'é',-128,'2026-03-29T02:30:00.000123','2026-03-30T23:59:59Z',33300000000,X'00ff27','{"n":1,"tags":["a",null]}',NULL);
INSERT INTO invoice VALUES(2,1,'Draft','9.999','7.50',0.2000000000000000111,'é',-128,'2026-03-29T02:30:00.000123',NULL,33300000000,X'00ff27','{"n":1,"tags":["a",null]}',replace('two\nlines','\n',char(10)));
INSERT INTO invoice VALUES(3,2,'Sent','0.000','7.50',0.3000000000000000444,'é',-128,'2026-03-29T02:30:00.000123',NULL,33300000000,X'00ff27','{"n":1,"tags":["a",null]}',NULL);
CREATE TABLE IF NOT EXISTS "invoice_label" (
  "invoice_id" INTEGER /* int unsigned */ NOT NULL CHECK ("invoice_id" BETWEEN 0 AND 4294967295),
  "label" TEXT /* varchar(255) */ NOT NULL CHECK (length("label") <= 255),
  PRIMARY KEY ("invoice_id", "label"),
  CONSTRAINT "fk_invoice_id_invoice_id" FOREIGN KEY ("invoice_id") REFERENCES "invoice" ("id")
) STRICT;
INSERT INTO invoice_label VALUES(1,'label 1');
INSERT INTO invoice_label VALUES(2,'label 2');
INSERT INTO invoice_label VALUES(3,'label 3');
DELETE FROM sqlite_sequence;
INSERT INTO sqlite_sequence VALUES('customer',3);
INSERT INTO sqlite_sequence VALUES('invoice',3);
CREATE UNIQUE INDEX "customer.name_idx" ON "customer" ("name");
CREATE INDEX "invoice.stage_idx" ON "invoice" ("stage");
CREATE INDEX "invoice.fk_customer_id_customer_id" ON "invoice" ("customer_id");
COMMIT;
