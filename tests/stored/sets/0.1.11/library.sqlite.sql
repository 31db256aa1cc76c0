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
CREATE TABLE doudou_protection (id integer NOT NULL PRIMARY KEY);
DELETE FROM sqlite_sequence;
INSERT INTO sqlite_sequence VALUES('author',2);
INSERT INTO sqlite_sequence VALUES('book',2);
CREATE INDEX "book.title_idx" ON "book" ("title");
CREATE INDEX "book.fk_author_id_author_id" ON "book" ("author_id");
COMMIT;
