PRAGMA foreign_keys=OFF;
BEGIN TRANSACTION;
CREATE TABLE IF NOT EXISTS "doudou_jobs" (id text NOT NULL PRIMARY KEY, kind text NOT NULL, format integer NOT NULL, payload text NOT NULL, context text NOT NULL, unique_key text, created_at bigint NOT NULL, due_at bigint, lease bigint, attempts integer NOT NULL, errors text);
CREATE TABLE IF NOT EXISTS "doudou_schedules" (kind text NOT NULL PRIMARY KEY, cron text NOT NULL, zone text NOT NULL, stored_until bigint NOT NULL);
CREATE TABLE IF NOT EXISTS "doudou_keys" (id text NOT NULL PRIMARY KEY, fingerprint text NOT NULL, answer text NOT NULL, expires_at bigint NOT NULL);
CREATE TABLE IF NOT EXISTS "doudou_turns" (id text NOT NULL PRIMARY KEY, kind text NOT NULL, line text NOT NULL, job text NOT NULL, format integer NOT NULL, state integer NOT NULL, place bigint NOT NULL);
CREATE TABLE IF NOT EXISTS "doudou_logins" (id text NOT NULL PRIMARY KEY, kind text NOT NULL, holder text, parent text, account text, detail text, created_at bigint NOT NULL, expires_at bigint NOT NULL);
INSERT INTO doudou_logins VALUES('ef7b204a813c38979870be1103c33c0caaa89326be2e3dbb4d41fc42f65bfb62','quota','','','','',1799523330754,11260323330754);
INSERT INTO doudou_logins VALUES('769ce263104b03e3ca95a91b74d78f4c160ecaaec64551a8e1fdccd751114588','quota','','','','',1799523330781,4953123330781);
CREATE TABLE doudou_versions (id varchar(16) NOT NULL PRIMARY KEY, number bigint NOT NULL, service text NOT NULL, name text NOT NULL, has_started integer NOT NULL, seen_at bigint NOT NULL, needed_until bigint NOT NULL, definition text NOT NULL);
INSERT INTO doudou_versions VALUES('bbcc94474d0e85b9',1,'forum','1.0.0',1,1799523330734,1799609790734,'[{"name":"post","columns":[{"name":"id","holds":{"integer":[0,18446744073709551615]},"inserts":"may_omit","is_nullable":false,"reads_zero":true},{"name":"title","holds":{"text":255},"inserts":"set","is_nullable":false,"reads_zero":true},{"name":"body","holds":{"text":65535},"inserts":"set","is_nullable":false,"reads_zero":true},{"name":"posted_at","holds":{"sized":["datetime",6]},"inserts":"set","is_nullable":false,"reads_zero":false}],"rules":["primary key (id)","full-text index (title, body)"],"details":3121280135,"meanings":{"full-text index (title, body)":"(\"\", None, Some(\"ngram\"), false, Never, false)"},"unsettled":[]}]');
CREATE TABLE doudou_steps (name varchar(190) NOT NULL PRIMARY KEY, kind varchar(16) NOT NULL, state text NOT NULL);
CREATE TABLE doudou_history (id bigint NOT NULL PRIMARY KEY, started_at bigint NOT NULL, account text NOT NULL, caller text NOT NULL, statements text NOT NULL, outcome text NOT NULL);
INSERT INTO doudou_history VALUES(1799523330641057667,1799523330641,'','forum 1.0.0 (bbcc94)',replace('CREATE TABLE "post" (\n  "id" INTEGER /* bigint unsigned */ PRIMARY KEY AUTOINCREMENT CHECK ("id" >= 0),\n  "title" TEXT /* varchar(255) */ NOT NULL CHECK (length("title") <= 255),\n  "body" TEXT /* text */ NOT NULL CHECK (length(CAST("body" AS BLOB)) <= 65535),\n  "posted_at" TEXT /* datetime(6) */ NOT NULL CHECK ("posted_at" GLOB ''????-??-??T??:??:??.??????'')\n) STRICT;\nCREATE VIRTUAL TABLE "post.doudou_search(title,body)_ngram" USING fts5(c0, c1, tokenize = ''trigram'');\nCREATE TABLE "post.doudou_search(title,body)_ngram_keys" (id INTEGER PRIMARY KEY, k0 INTEGER, UNIQUE (k0));\nCREATE TRIGGER "post.doudou_search(title,body)_ngram_insert" AFTER INSERT ON "post" BEGIN\n  DELETE FROM "post.doudou_search(title,body)_ngram" WHERE rowid = (SELECT id FROM "post.doudou_search(title,body)_ngram_keys" WHERE ("post.doudou_search(title,body)_ngram_keys".k0) = (NEW."id"));\n  DELETE FROM "post.doudou_search(title,body)_ngram_keys" WHERE ("post.doudou_search(title,body)_ngram_keys".k0) = (NEW."id");\n  INSERT INTO "post.doudou_search(title,body)_ngram_keys" (k0) SELECT NEW."id";\n  INSERT INTO "post.doudou_search(title,body)_ngram" (rowid, c0, c1) SELECT "post.doudou_search(title,body)_ngram_keys".id, own."title" || ''  '', own."body" || ''  '' FROM "post.doudou_search(title,body)_ngram_keys" CROSS JOIN "post" AS own ON ("post.doudou_search(title,body)_ngram_keys".k0) = (own."id") WHERE ("post.doudou_search(title,body)_ngram_keys".k0) = (NEW."id");\nEND;\nCREATE TRIGGER "post.doudou_search(title,body)_ngram_update" AFTER UPDATE ON "post" WHEN (NEW."title", NEW."body") IS NOT (OLD."title", OLD."body") OR (NEW."id") IS NOT (OLD."id") BEGIN\n  DELETE FROM "post.doudou_search(title,body)_ngram" WHERE rowid = (SELECT id FROM "post.doudou_search(title,body)_ngram_keys" WHERE ("post.doudou_search(title,body)_ngram_keys".k0) = (OLD."id"));\n  DELETE FROM "post.doudou_search(title,body)_ngram_keys" WHERE ("post.doudou_search(title,body)_ngram_keys".k0) = (OLD."id");\n  DELETE FROM "post.doudou_search(title,body)_ngram" WHERE rowid = (SELECT id FROM "post.doudou_search(title,body)_ngram_keys" WHERE ("post.doudou_search(title,body)_ngram_keys".k0) = (NEW."id"));\n  DELETE FROM "post.doudou_search(title,body)_ngram_keys" WHERE ("post.doudou_search(title,body)_ngram_keys".k0) = (NEW."id");\n  INSERT INTO "post.doudou_search(title,body)_ngram_keys" (k0) SELECT NEW."id";\n  INSERT INTO "post.doudou_search(title,body)_ngram" (rowid, c0, c1) SELECT "post.doudou_search(title,body)_ngram_keys".id, own."title" || ''  '', own."body" || ''  '' FROM "post.doudou_search(title,body)_ngram_keys" CROSS JOIN "post" AS own ON ("post.doudou_search(title,body)_ngram_keys".k0) = (own."id") WHERE ("post.doudou_search(title,body)_ngram_keys".k0) = (NEW."id");\nEND;\nCREATE TRIGGER "post.doudou_search(title,body)_ngram_delete" AFTER DELETE ON "post" BEGIN\n  DELETE FROM "post.doudou_search(title,body)_ngram" WHERE rowid = (SELECT id FROM "post.doudou_search(title,body)_ngram_keys" WHERE ("post.doudou_search(title,body)_ngram_keys".k0) = (OLD."id"));\n  DELETE FROM "post.doudou_search(title,body)_ngram_keys" WHERE ("post.doudou_search(title,body)_ngram_keys".k0) = (OLD."id");\nEND;\nCREATE VIRTUAL TABLE "post.doudou_search(title,body)_ngram_terms" USING fts5vocab("post.doudou_search(title,body)_ngram", instance);\nINSERT INTO "post.doudou_search(title,body)_ngram_keys" (k0) SELECT own."id" FROM "post" AS own;\nINSERT INTO "post.doudou_search(title,body)_ngram" (rowid, c0, c1) SELECT "post.doudou_search(title,body)_ngram_keys".id, own."title" || ''  '', own."body" || ''  '' FROM "post.doudou_search(title,body)_ngram_keys" CROSS JOIN "post" AS own ON ("post.doudou_search(title,body)_ngram_keys".k0) = (own."id")','\n',char(10)),'done');
CREATE TABLE IF NOT EXISTS "post" (
  "id" INTEGER /* bigint unsigned */ PRIMARY KEY AUTOINCREMENT CHECK ("id" >= 0),
  "title" TEXT /* varchar(255) */ NOT NULL CHECK (length("title") <= 255),
  "body" TEXT /* text */ NOT NULL CHECK (length(CAST("body" AS BLOB)) <= 65535),
  "posted_at" TEXT /* datetime(6) */ NOT NULL CHECK ("posted_at" GLOB '????-??-??T??:??:??.??????')
) STRICT;
INSERT INTO post VALUES(1,'海獭','用Rust编写微服务','2020-03-29T02:30:00.000123');
INSERT INTO post VALUES(2,'Otter','swims to the école','2020-03-29T02:30:00.000123');
PRAGMA writable_schema=ON;
INSERT INTO sqlite_schema(type,name,tbl_name,rootpage,sql)VALUES('table','post.doudou_search(title,body)_ngram','post.doudou_search(title,body)_ngram',0,'CREATE VIRTUAL TABLE "post.doudou_search(title,body)_ngram" USING fts5(c0, c1, tokenize = ''trigram'')');
CREATE TABLE IF NOT EXISTS 'post.doudou_search(title,body)_ngram_data'(id INTEGER PRIMARY KEY, block BLOB);
INSERT INTO "post.doudou_search(title,body)_ngram_data" VALUES(1,X'02071c');
INSERT INTO "post.doudou_search(title,body)_ngram_data" VALUES(10,X'000000000102020002010101020101');
INSERT INTO "post.doudou_search(title,body)_ngram_data" VALUES(137438953473,X'000000990430727573010601010301057374e7bc960106010105010774e7bc96e586990106010106010375737401060101040109e58699e5beaee69c8d010601010802048aa12020010601010b0208beaee69c8de58aa101060101090107e69c8de58aa120010601010a0206b5b7e78dad200102020105e78dad2020010203020494a8727501060101020208bc96e58699e5beae0106010107040a0c0e0a100b0f0e0b0a0b');
INSERT INTO "post.doudou_search(title,body)_ngram_data" VALUES(274877906945,X'000000d70430207468020601010a03016f02060101070203c3a963020601010e0103636f6c0206010110010365202002060101130302c3a9020601010d020272200202050103686520020601010c0103696d73020601010401036c6520020601011201036d7320020601010501036f2074020601010902026c65020601011102027474020202010372202002020601037320740206010106020277690206010102010374657202020402026865020601010b02026f20020601010802027465020203010377696d02060101030104c3a9636f020601010f040a080a0a0a09070a0a0a0a0a0907080a09080909070a');
CREATE TABLE IF NOT EXISTS 'post.doudou_search(title,body)_ngram_idx'(segid, term, pgno, PRIMARY KEY(segid, term)) WITHOUT ROWID;
INSERT INTO "post.doudou_search(title,body)_ngram_idx" VALUES(1,X'',2);
INSERT INTO "post.doudou_search(title,body)_ngram_idx" VALUES(2,X'',2);
CREATE TABLE IF NOT EXISTS 'post.doudou_search(title,body)_ngram_content'(id INTEGER PRIMARY KEY, c0, c1);
INSERT INTO "post.doudou_search(title,body)_ngram_content" VALUES(1,'海獭  ','用Rust编写微服务  ');
INSERT INTO "post.doudou_search(title,body)_ngram_content" VALUES(2,'Otter  ','swims to the école  ');
CREATE TABLE IF NOT EXISTS 'post.doudou_search(title,body)_ngram_docsize'(id INTEGER PRIMARY KEY, sz BLOB);
INSERT INTO "post.doudou_search(title,body)_ngram_docsize" VALUES(1,X'020a');
INSERT INTO "post.doudou_search(title,body)_ngram_docsize" VALUES(2,X'0512');
CREATE TABLE IF NOT EXISTS 'post.doudou_search(title,body)_ngram_config'(k PRIMARY KEY, v) WITHOUT ROWID;
INSERT INTO "post.doudou_search(title,body)_ngram_config" VALUES('version',4);
CREATE TABLE IF NOT EXISTS "post.doudou_search(title,body)_ngram_keys" (id INTEGER PRIMARY KEY, k0 INTEGER, UNIQUE (k0));
INSERT INTO "post.doudou_search(title,body)_ngram_keys" VALUES(1,1);
INSERT INTO "post.doudou_search(title,body)_ngram_keys" VALUES(2,2);
INSERT INTO sqlite_schema(type,name,tbl_name,rootpage,sql)VALUES('table','post.doudou_search(title,body)_ngram_terms','post.doudou_search(title,body)_ngram_terms',0,'CREATE VIRTUAL TABLE "post.doudou_search(title,body)_ngram_terms" USING fts5vocab("post.doudou_search(title,body)_ngram", instance)');
DELETE FROM sqlite_sequence;
INSERT INTO sqlite_sequence VALUES('post',2);
CREATE INDEX "doudou_jobs_due" ON "doudou_jobs" (kind, format, due_at);
CREATE UNIQUE INDEX "doudou_jobs_key" ON "doudou_jobs" (unique_key, kind) WHERE unique_key IS NOT NULL;
CREATE INDEX "doudou_keys_expiry" ON "doudou_keys" (expires_at);
CREATE INDEX "doudou_turns_line" ON "doudou_turns" (line, place);
CREATE INDEX "doudou_turns_state" ON "doudou_turns" (state, kind, line);
CREATE INDEX "doudou_logins_holder" ON "doudou_logins" (holder, kind);
CREATE INDEX "doudou_logins_expiry" ON "doudou_logins" (expires_at);
CREATE TRIGGER "post.doudou_search(title,body)_ngram_insert" AFTER INSERT ON "post" BEGIN
  DELETE FROM "post.doudou_search(title,body)_ngram" WHERE rowid = (SELECT id FROM "post.doudou_search(title,body)_ngram_keys" WHERE ("post.doudou_search(title,body)_ngram_keys".k0) = (NEW."id"));
  DELETE FROM "post.doudou_search(title,body)_ngram_keys" WHERE ("post.doudou_search(title,body)_ngram_keys".k0) = (NEW."id");
  INSERT INTO "post.doudou_search(title,body)_ngram_keys" (k0) SELECT NEW."id";
  INSERT INTO "post.doudou_search(title,body)_ngram" (rowid, c0, c1) SELECT "post.doudou_search(title,body)_ngram_keys".id, own."title" || '  ', own."body" || '  ' FROM "post.doudou_search(title,body)_ngram_keys" CROSS JOIN "post" AS own ON ("post.doudou_search(title,body)_ngram_keys".k0) = (own."id") WHERE ("post.doudou_search(title,body)_ngram_keys".k0) = (NEW."id");
END;
CREATE TRIGGER "post.doudou_search(title,body)_ngram_update" AFTER UPDATE ON "post" WHEN (NEW."title", NEW."body") IS NOT (OLD."title", OLD."body") OR (NEW."id") IS NOT (OLD."id") BEGIN
  DELETE FROM "post.doudou_search(title,body)_ngram" WHERE rowid = (SELECT id FROM "post.doudou_search(title,body)_ngram_keys" WHERE ("post.doudou_search(title,body)_ngram_keys".k0) = (OLD."id"));
  DELETE FROM "post.doudou_search(title,body)_ngram_keys" WHERE ("post.doudou_search(title,body)_ngram_keys".k0) = (OLD."id");
  DELETE FROM "post.doudou_search(title,body)_ngram" WHERE rowid = (SELECT id FROM "post.doudou_search(title,body)_ngram_keys" WHERE ("post.doudou_search(title,body)_ngram_keys".k0) = (NEW."id"));
  DELETE FROM "post.doudou_search(title,body)_ngram_keys" WHERE ("post.doudou_search(title,body)_ngram_keys".k0) = (NEW."id");
  INSERT INTO "post.doudou_search(title,body)_ngram_keys" (k0) SELECT NEW."id";
  INSERT INTO "post.doudou_search(title,body)_ngram" (rowid, c0, c1) SELECT "post.doudou_search(title,body)_ngram_keys".id, own."title" || '  ', own."body" || '  ' FROM "post.doudou_search(title,body)_ngram_keys" CROSS JOIN "post" AS own ON ("post.doudou_search(title,body)_ngram_keys".k0) = (own."id") WHERE ("post.doudou_search(title,body)_ngram_keys".k0) = (NEW."id");
END;
CREATE TRIGGER "post.doudou_search(title,body)_ngram_delete" AFTER DELETE ON "post" BEGIN
  DELETE FROM "post.doudou_search(title,body)_ngram" WHERE rowid = (SELECT id FROM "post.doudou_search(title,body)_ngram_keys" WHERE ("post.doudou_search(title,body)_ngram_keys".k0) = (OLD."id"));
  DELETE FROM "post.doudou_search(title,body)_ngram_keys" WHERE ("post.doudou_search(title,body)_ngram_keys".k0) = (OLD."id");
END;
PRAGMA writable_schema=OFF;
COMMIT;
