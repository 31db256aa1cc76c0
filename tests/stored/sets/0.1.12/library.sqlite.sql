PRAGMA foreign_keys=OFF;
BEGIN TRANSACTION;
CREATE TABLE IF NOT EXISTS "author" (
  "id" INTEGER /* bigint unsigned */ PRIMARY KEY AUTOINCREMENT CHECK ("id" >= 0),
  "name" TEXT /* varchar(255) */ NOT NULL CHECK (length("name") <= 255)
) STRICT;
INSERT INTO author VALUES(1,'Austen');
INSERT INTO author VALUES(2,'Joyce');
CREATE TABLE IF NOT EXISTS "book" (
  "id" INTEGER /* bigint unsigned */ PRIMARY KEY AUTOINCREMENT CHECK ("id" >= 0),
  "author_id" INTEGER /* bigint unsigned */ NOT NULL CHECK ("author_id" >= 0),
  "title" TEXT /* varchar(255) */ NOT NULL CHECK (length("title") <= 255),
  "price" INTEGER /* int unsigned */ NOT NULL CHECK ("price" BETWEEN 0 AND 4294967295),
  "shelf" TEXT /* varchar(255) */ CHECK (length("shelf") <= 255),
  CONSTRAINT "fk_author_id_author_id" FOREIGN KEY ("author_id") REFERENCES "author" ("id")
) STRICT;
INSERT INTO book VALUES(1,1,'Emma',990,'A1');
INSERT INTO book VALUES(2,2,'Ulysses',1290,NULL);
CREATE TABLE doudou_versions (id varchar(16) NOT NULL PRIMARY KEY, number bigint NOT NULL, service text NOT NULL, name text NOT NULL, has_started integer NOT NULL, seen_at bigint NOT NULL, needed_until bigint NOT NULL, definition text NOT NULL);
CREATE TABLE doudou_steps (name varchar(190) NOT NULL PRIMARY KEY, kind varchar(16) NOT NULL, state text NOT NULL);
INSERT INTO doudou_steps VALUES('doudou_baseline_dc099195dd9124fe','baseline','[{"name":"author","columns":[{"name":"id","holds":{"integer":[0,18446744073709551615]},"inserts":"may_omit","is_nullable":false,"reads_zero":true},{"name":"name","holds":{"text":255},"inserts":"set","is_nullable":false,"reads_zero":true}],"rules":["primary key (id)"],"details":3658441455,"meanings":{}},{"name":"book","columns":[{"name":"id","holds":{"integer":[0,18446744073709551615]},"inserts":"may_omit","is_nullable":false,"reads_zero":true},{"name":"author_id","holds":{"integer":[0,18446744073709551615]},"inserts":"set","is_nullable":false,"reads_zero":true},{"name":"title","holds":{"text":255},"inserts":"set","is_nullable":false,"reads_zero":true},{"name":"price","holds":{"integer":[0,4294967295]},"inserts":"set","is_nullable":false,"reads_zero":true},{"name":"shelf","holds":{"text":255},"inserts":"set","is_nullable":true,"reads_zero":true}],"rules":["primary key (id)","index (title)","foreign key (author_id) to author"],"details":2326170055,"meanings":{}}]');
CREATE TABLE doudou_history (id bigint NOT NULL PRIMARY KEY, started_at bigint NOT NULL, account text NOT NULL, caller text NOT NULL, statements text NOT NULL, outcome text NOT NULL);
INSERT INTO doudou_history VALUES(1799522719823244906,1799522719824,'','doudou-ddl','-- protect','done');
CREATE TABLE doudou_protection (id integer NOT NULL PRIMARY KEY);
DELETE FROM sqlite_sequence;
INSERT INTO sqlite_sequence VALUES('author',2);
INSERT INTO sqlite_sequence VALUES('book',2);
CREATE INDEX "book.title_idx" ON "book" ("title");
CREATE INDEX "book.fk_author_id_author_id" ON "book" ("author_id");
COMMIT;
