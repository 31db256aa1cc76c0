-- SQLite tables as other tools write them.
CREATE TABLE "Author" (
  [AuthorId] INTEGER PRIMARY KEY AUTOINCREMENT NOT NULL, -- a comment, with a comma
  email TEXT NOT NULL UNIQUE COLLATE NOCASE CHECK (email LIKE '%@%'),
  folder NVARCHAR(20) NOT NULL DEFAULT 'c:\',
  role DEFAULT "guest",
  label TEXT AS (upper([email]) || ' ' || "role"),
  active BOOLEAN NOT NULL DEFAULT TRUE,
  credit NUMERIC(10, 2) DEFAULT -1.5,
  joined DATETIME NOT NULL DEFAULT CURRENT_TIMESTAMP,
  seen DATETIME,
  imported INTEGER,
  rank INTEGER DEFAULT ''
);
CREATE INDEX index_authors_on_joined_with_a_name_that_is_longer_than_sixty_four_characters ON Author (joined);
CREATE INDEX by_expression ON Author (lower(email));
CREATE UNIQUE INDEX partial ON Author (role) WHERE role = 'owner';
CREATE TABLE post (
  author INT REFERENCES author ON DELETE RESTRICT,
  slug TEXT,
  editor TEXT REFERENCES Author (AuthorId),
  cover BLOB DEFAULT x'00',
  deleted_at datetime,
  PRIMARY KEY (slug, author)
) WITHOUT ROWID;
CREATE TABLE "own" (
  "id" INTEGER /* int unsigned */ PRIMARY KEY AUTOINCREMENT,
  "price" TEXT /* decimal(6,2) */ NOT NULL
) STRICT;
CREATE TABLE login (id INTEGER PRIMARY KEY, note TEXT, password_hash TEXT NOT NULL UNIQUE, password TEXT);
INSERT INTO login VALUES (1, 'a', 'first', 'old');
CREATE TABLE mixed (id PRIMARY KEY);
CREATE VIRTUAL TABLE search USING fts5(body);
CREATE VIEW emails AS SELECT email FROM Author;
INSERT INTO Author (email, joined, seen, imported, rank) VALUES
  ('a@x', '2020-01-02 03:04:05', 1700000000000, 7, 1), ('b@x', '2020-01-02 03:04:06', NULL, '', 2);
INSERT INTO post (author, slug) VALUES (1, 'a/b');
INSERT INTO mixed VALUES (1), ('a');
