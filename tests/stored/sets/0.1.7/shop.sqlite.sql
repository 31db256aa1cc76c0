PRAGMA foreign_keys=OFF;
BEGIN TRANSACTION;
CREATE TABLE IF NOT EXISTS "doudou_jobs" (id text NOT NULL PRIMARY KEY, kind text NOT NULL, format integer NOT NULL, payload text NOT NULL, context text NOT NULL, unique_key text, created_at bigint NOT NULL, due_at bigint, lease bigint, attempts integer NOT NULL, errors text);
INSERT INTO doudou_jobs VALUES('01a2b7a3-fcd8-7000-8594-2618448c82b3','case-stored-work.mail',1,'{"to":"nobody"}','{}',NULL,1582938000000,NULL,NULL,1,'[{"attempt":1,"at":1582938000000,"error":"the address is invalid"}]');
INSERT INTO doudou_jobs VALUES('01a2b7a3-fcf9-7000-93e1-69189e931b3e','case-stored-work.leap_day',1,'{}','{"tick":1582941600000}',NULL,1582941600000,1582941600808,NULL,1,'[{"attempt":1,"at":1582941600000,"error":"not today"}]');
INSERT INTO doudou_jobs VALUES('01a2b7a3-fd1b-7000-9db8-a8c3a09cdada','case-stored-work.pack',1,'{"order_id":18446744073709551615,"parcel":{"to":"O''Neil \\ \"李\" 🙂","items":[3,1,2],"note":null}}','{}',NULL,1582941600000,1582941600000,NULL,0,NULL);
INSERT INTO doudou_jobs VALUES('01a2b7a3-fd22-7000-9027-aa00f9bcaa8a','case-stored-work.restock',1,'{"book_id":2}','{}',NULL,1582941600000,1582941600000,NULL,0,NULL);
INSERT INTO doudou_jobs VALUES('01a2b7a3-fd26-7000-86aa-73535a66f130','case-stored-work.remind',1,'{"text":"delayed"}','{}',NULL,1582941600000,4736541600000,NULL,0,NULL);
INSERT INTO doudou_jobs VALUES('01a2b7a3-fd2b-7000-8f86-943939adfa17','case-stored-work.remind',1,'{"text":"unique"}','{}','Kunde é 7',1582941600000,4765132800000,NULL,0,NULL);
INSERT INTO doudou_jobs VALUES('01a2b7a3-fd34-7000-864a-ad80ea81fd11','shop.depot',1,'{"method":"POST","path":"/depots/north%201%2F%C3%A9/parcels","query":[{"via":"a%26b"},{"via":"c"}],"headers":[{"x-till":"4"},{"content-type":"application/json"}],"body":{"json":{"to":"O''Neil \\ \"李\" 🙂","items":[3,1,2],"note":null}},"route":11549668268942925703}','{}',NULL,1582941600000,1582941600000,NULL,0,NULL);
INSERT INTO doudou_jobs VALUES('01a2b7a3-fd38-7000-88f3-4331a7f2f2d2','shop.depot',1,'{"method":"POST","path":"/orders/2/payments","query":[{"cents":"700"}],"headers":[{"idempotency-key":"\"lost\""},{"x-till":"4"},{"content-type":"application/json"}],"body":{"json":{"to":"O''Neil \\ \"李\" 🙂","items":[3,1,2],"note":null}},"idempotent":true,"route":11549668268942925703}','{}',NULL,1582941600000,1582941600000,NULL,0,NULL);
CREATE TABLE IF NOT EXISTS "doudou_schedules" (kind text NOT NULL PRIMARY KEY, cron text NOT NULL, zone text NOT NULL, stored_until bigint NOT NULL);
INSERT INTO doudou_schedules VALUES('case-stored-work.leap_day','0 3 29 2 *','Europe/Berlin',1582941600000);
CREATE TABLE IF NOT EXISTS "doudou_keys" (id text NOT NULL PRIMARY KEY, fingerprint text NOT NULL, answer text NOT NULL, expires_at bigint NOT NULL);
INSERT INTO doudou_keys VALUES('5392c7b09b691bbaef308ddc44a93f88be989f77aae58f4e8dd98b0d155ce270','sEhHIidgpED7BiZzQXPUfP19XtqZ36EHO34yuSEIJ/s','{"status":200,"headers":[["content-type","YXBwbGljYXRpb24vanNvbg=="]],"body":"IjUwMCDCoiBmb3Igb3JkZXIgMSwgcGFpZCBkdXJpbmcgYHdyaXRlYCI="}',5049734400000);
INSERT INTO doudou_keys VALUES('c377f61b23a4880c4aef7344b39e21107585751c8bcc2a68d86dbac1799a4988','OemBcioDA3V2Y4bX1w0jAGEdnziQGMTcBoki5XbZU8Q','{"status":200,"headers":[["content-type","YXBwbGljYXRpb24vanNvbg=="]],"body":"IjcwMCDCoiBmb3Igb3JkZXIgMiwgcGFpZCBkdXJpbmcgYHdyaXRlYCI="}',5049734400000);
CREATE TABLE doudou_versions (id varchar(16) NOT NULL PRIMARY KEY, number bigint NOT NULL, service text NOT NULL, name text NOT NULL, has_started integer NOT NULL, seen_at bigint NOT NULL, needed_until bigint NOT NULL, definition text NOT NULL);
INSERT INTO doudou_versions VALUES('14289a44243ae75e',1,'shop','1.0.0',1,1798377307101,4800000000000,'[{"name":"book","columns":[{"name":"id","holds":{"integer":[0,18446744073709551615]},"inserts":"may_omit","is_nullable":false,"reads_zero":true},{"name":"title","holds":{"text":255},"inserts":"set","is_nullable":false,"reads_zero":true},{"name":"price","holds":{"integer":[0,4294967295]},"inserts":"set","is_nullable":false,"reads_zero":true}],"rules":["primary key (id)"],"details":247911287}]');
INSERT INTO doudou_versions VALUES('aec7f21460a9270b',2,'shop','2.0.0',1,1798377307289,4800000000000,'[{"name":"book","columns":[{"name":"id","holds":{"integer":[0,18446744073709551615]},"inserts":"may_omit","is_nullable":false,"reads_zero":true},{"name":"title","holds":{"text":255},"inserts":"set","is_nullable":false,"reads_zero":true},{"name":"cents","renamed_from":"price","holds":{"integer":[0,4294967295]},"inserts":"set","is_nullable":false,"reads_zero":true},{"name":"letters","holds":{"integer":[0,4294967295]},"inserts":"set","is_nullable":false,"reads_zero":true}],"rules":["primary key (id)"],"details":289527576},{"name":"sale","columns":[{"name":"id","holds":{"integer":[0,4294967295]},"inserts":"may_omit","is_nullable":false,"reads_zero":true},{"name":"book_id","holds":{"integer":[0,18446744073709551615]},"inserts":"set","is_nullable":false,"reads_zero":true},{"name":"token","holds":{"other":"binary(16)"},"inserts":"set","is_nullable":false,"reads_zero":false},{"name":"stage","holds":{"labels":["Draft","OnItsWay","Paid"]},"inserts":"set","is_nullable":false,"reads_zero":true},{"name":"gift","holds":{"integer":[-128,127]},"inserts":"may_omit","is_nullable":false,"reads_zero":true},{"name":"small","holds":{"integer":[-128,127]},"inserts":"set","is_nullable":false,"reads_zero":true},{"name":"large","holds":{"integer":[-9223372036854775808,9223372036854775807]},"inserts":"set","is_nullable":false,"reads_zero":true},{"name":"ratio","holds":{"sized":["float",24]},"inserts":"set","is_nullable":false,"reads_zero":true},{"name":"weight","holds":{"sized":["float",53]},"inserts":"set","is_nullable":false,"reads_zero":true},{"name":"total","holds":{"decimal":[9,3]},"inserts":"set","is_nullable":false,"reads_zero":true},{"name":"fee","holds":{"decimal":[14,4]},"inserts":"set","is_nullable":false,"reads_zero":true},{"name":"grade","holds":{"text":1},"inserts":"set","is_nullable":false,"reads_zero":false},{"name":"buyer","holds":{"text":255},"inserts":"set","is_nullable":false,"reads_zero":true},{"name":"note","holds":{"text":65535},"inserts":"set","is_nullable":true,"reads_zero":true},{"name":"scan","holds":{"sized":["bytes",65535]},"inserts":"set","is_nullable":false,"reads_zero":true},{"name":"address","holds":{"text":45},"inserts":"set","is_nullable":false,"reads_zero":false},{"name":"born","holds":{"other":"date"},"inserts":"set","is_nullable":true,"reads_zero":false},{"name":"opens","holds":{"sized":["time",6]},"inserts":"set","is_nullable":false,"reads_zero":false},{"name":"took","holds":{"sized":["time",6]},"inserts":"set","is_nullable":false,"reads_zero":false},{"name":"made_at","holds":{"sized":["datetime",6]},"inserts":"set","is_nullable":false,"reads_zero":false},{"name":"paid_at","holds":{"sized":["datetime",6]},"inserts":"set","is_nullable":true,"reads_zero":false},{"name":"tags","holds":{"other":"json"},"inserts":"set","is_nullable":false,"reads_zero":false},{"name":"marks","holds":{"other":"json"},"inserts":"set","is_nullable":false,"reads_zero":false},{"name":"extra","holds":{"other":"json"},"inserts":"set","is_nullable":false,"reads_zero":false},{"name":"deleted_at","holds":{"sized":["datetime",6]},"inserts":"set","is_nullable":true,"reads_zero":false}],"rules":["primary key (id)","unique index (token)","index (stage)","foreign key (book_id) to book","check (total >= 0)"],"details":2286711941}]');
CREATE TABLE doudou_steps (name varchar(190) NOT NULL PRIMARY KEY, kind varchar(16) NOT NULL, state text NOT NULL);
INSERT INTO doudou_steps VALUES('doudou_link_000001','link','{"number":1,"table":"book","target":"cents","purpose":{"rename":{"from":"price"}},"stage":"open","has_trigger":true}');
INSERT INTO doudou_steps VALUES('doudou_link_000002','link','{"number":2,"table":"book","target":"letters","purpose":{"fill":{"inputs":["title"],"is_new":true,"hash":2029380886}},"stage":"open","has_trigger":true}');
INSERT INTO doudou_steps VALUES(':a cent more','done','');
INSERT INTO doudou_steps VALUES(':ten cents more','done','');
CREATE TABLE IF NOT EXISTS "book" (
  "id" INTEGER /* bigint unsigned */ PRIMARY KEY AUTOINCREMENT CHECK ("id" >= 0),
  "title" TEXT /* varchar(255) */ NOT NULL CHECK (length("title") <= 255),
  "price" INTEGER /* int unsigned */ CHECK ("price" BETWEEN 0 AND 4294967295),
  "cents" INTEGER /* int unsigned */ CHECK ("cents" BETWEEN 0 AND 4294967295),
  "letters" INTEGER /* int unsigned */ CHECK ("letters" BETWEEN 0 AND 4294967295)
) STRICT;
INSERT INTO book VALUES(1,'Emma',1001,1001,4);
INSERT INTO book VALUES(2,'Ulysses',1290,1290,7);
INSERT INTO book VALUES(3,'Dune',500,500,99);
CREATE TABLE IF NOT EXISTS "sale" (
  "id" INTEGER /* int unsigned */ PRIMARY KEY AUTOINCREMENT CHECK ("id" BETWEEN 0 AND 4294967295),
  "book_id" INTEGER /* bigint unsigned */ NOT NULL CHECK ("book_id" >= 0),
  "token" BLOB /* binary(16) */ NOT NULL CHECK (length("token") <= 16),
  "stage" TEXT /* enum */ NOT NULL CHECK ("stage" IN ('Draft', 'OnItsWay', 'Paid')),
  "gift" INTEGER /* tinyint(1) */ NOT NULL DEFAULT 1 CHECK ("gift" BETWEEN -128 AND 127),
  "small" INTEGER /* tinyint */ NOT NULL CHECK ("small" BETWEEN -128 AND 127),
  "large" INTEGER /* bigint */ NOT NULL,
  "ratio" REAL /* float */ NOT NULL,
  "weight" REAL /* double */ NOT NULL,
  "total" TEXT /* decimal(12,3) */ NOT NULL CHECK ("total" GLOB '*[0-9].???' AND ltrim("total", '-') NOT GLOB '*[^0-9.]*' AND length(ltrim("total", '-0')) <= 13),
  "fee" TEXT /* decimal(18,4) */ NOT NULL CHECK ("fee" GLOB '*[0-9].????' AND ltrim("fee", '-') NOT GLOB '*[^0-9.]*' AND length(ltrim("fee", '-0')) <= 19),
  "grade" TEXT /* char(1) */ NOT NULL CHECK (length("grade") <= 1),
  "buyer" TEXT /* varchar(255) */ NOT NULL CHECK (length("buyer") <= 255),
  "note" TEXT /* text */ CHECK (length(CAST("note" AS BLOB)) <= 65535),
  "scan" BLOB /* blob */ NOT NULL CHECK (length(CAST("scan" AS BLOB)) <= 65535),
  "address" TEXT /* varchar(45) */ NOT NULL CHECK (length("address") <= 45),
  "born" TEXT /* date */ CHECK ("born" GLOB '????-??-??'),
  "opens" INTEGER /* time(6) */ NOT NULL,
  "took" INTEGER /* time(6) */ NOT NULL,
  "made_at" TEXT /* datetime(6) */ NOT NULL CHECK ("made_at" GLOB '????-??-??T??:??:??.??????'),
  "paid_at" TEXT /* datetime(6) */ CHECK ("paid_at" GLOB '????-??-??T??:??:??.??????'),
  "tags" TEXT /* json */ NOT NULL CHECK (("tags" IS NULL OR json_valid("tags"))),
  "marks" TEXT /* json */ NOT NULL CHECK (("marks" IS NULL OR json_valid("marks"))),
  "extra" TEXT /* json */ NOT NULL CHECK (("extra" IS NULL OR json_valid("extra"))),
  "deleted_at" TEXT /* datetime(6) */ CHECK ("deleted_at" GLOB '????-??-??T??:??:??.??????'),
  CONSTRAINT "fk_book_id_book_id" FOREIGN KEY ("book_id") REFERENCES "book" ("id") ON DELETE CASCADE,
  CHECK (CAST("total" AS NUMERIC) >= 0)
) STRICT;
INSERT INTO sale VALUES(1,2,X'00000010000000000000000000000abc','Paid',1,-128,-9223372036854775807,0.25,0.10000000000000000555,'100.500','12345678.0625','é','O''Neil \ "李" 🙂',NULL,X'00ff27','192.0.2.1','1815-12-10',33300500000,-90000000001,'2020-03-29T02:30:00.000123','2099-12-31T23:59:59.999999','["a,b","","NULL","{\"é\"}"]','[-1,null]','{"n":1,"tags":["a",null,0.5]}',NULL);
INSERT INTO sale VALUES(2,1,X'00000020000000000000000000000abc','OnItsWay',0,-128,-9223372036854775806,0.25,0.2000000000000000111,'9.999','12345678.0625','é','O''Neil \ "李" 🙂',replace('two\nlines','\n',char(10)),X'00ff27','2001:db8::1',NULL,33300500000,-90000000001,'2020-03-29T02:30:00.000123',NULL,'["a,b","","NULL","{\"é\"}"]','[-1,null]','{"n":1,"tags":["a",null,0.5]}',NULL);
INSERT INTO sale VALUES(3,2,X'00000030000000000000000000000abc','Draft',1,-128,-9223372036854775805,0.25,0.3000000000000000444,'0.001','12345678.0625','é','O''Neil \ "李" 🙂',NULL,X'00ff27','2001:db8::1',NULL,33300500000,-90000000001,'2020-03-29T02:30:00.000123',NULL,'[]','[-1,null]','{"n":1,"tags":["a",null,0.5]}','2020-02-01T10:00:00.000000');
DELETE FROM sqlite_sequence;
INSERT INTO sqlite_sequence VALUES('book',3);
INSERT INTO sqlite_sequence VALUES('sale',3);
CREATE INDEX "doudou_jobs_due" ON "doudou_jobs" (kind, format, due_at);
CREATE UNIQUE INDEX "doudou_jobs_key" ON "doudou_jobs" (unique_key, kind) WHERE unique_key IS NOT NULL;
CREATE INDEX "doudou_keys_expiry" ON "doudou_keys" (expires_at);
CREATE UNIQUE INDEX "sale.token_idx" ON "sale" ("token");
CREATE INDEX "sale.stage_idx" ON "sale" ("stage");
CREATE INDEX "sale.fk_book_id_book_id" ON "sale" ("book_id");
CREATE TRIGGER doudou_link_000001_insert AFTER INSERT ON "book" BEGIN UPDATE "book" SET "cents" = coalesce("cents", "price"), "price" = coalesce("cents", "price") WHERE "id" = NEW."id" AND ("cents" IS NOT "price" COLLATE BINARY); END;
CREATE TRIGGER doudou_link_000001_update AFTER UPDATE OF "price" ON "book" BEGIN UPDATE "book" SET "cents" = "price" WHERE "id" = NEW."id" AND (NEW."price" IS NOT OLD."price" COLLATE BINARY) AND ("cents" IS NOT "price" COLLATE BINARY); END;
CREATE TRIGGER doudou_link_000001_back AFTER UPDATE OF "cents" ON "book" BEGIN UPDATE "book" SET "price" = "cents" WHERE "id" = NEW."id" AND (NEW."cents" IS NOT OLD."cents" COLLATE BINARY) AND ("cents" IS NOT "price" COLLATE BINARY); END;
CREATE TRIGGER doudou_link_000002_insert AFTER INSERT ON "book" BEGIN UPDATE "book" SET "letters" = (length(title)
) WHERE "id" = NEW."id" AND "letters" IS NULL; END;
CREATE TRIGGER doudou_link_000002_update AFTER UPDATE ON "book" BEGIN UPDATE "book" SET "letters" = (length(title)
) WHERE "id" = NEW."id" AND ("letters" IS NULL AND (1)); END;
COMMIT;
