PRAGMA foreign_keys=OFF;
BEGIN TRANSACTION;
CREATE TABLE IF NOT EXISTS "doudou_jobs" (id text NOT NULL PRIMARY KEY, kind text NOT NULL, format integer NOT NULL, payload text NOT NULL, context text NOT NULL, unique_key text, created_at bigint NOT NULL, due_at bigint, lease bigint, attempts integer NOT NULL, errors text);
INSERT INTO doudou_jobs VALUES('01a2faef-d263-7000-9e0a-50503f0e3210','case-stored-events.step',1,'{"number":1,"org":1}','{"key":"tenant \"1\": Kunde \u00e9/7","tenant":"1","failures":1}',NULL,1580515200000,1580515200926,NULL,1,'[{"attempt":1,"at":1580515200000,"error":"not today"}]');
INSERT INTO doudou_jobs VALUES('01a2faef-d3ff-7000-8d72-8e0a4323499e','case-stored-events.record',12,'{"change":{"org":1,"text":"a2"}}','{"key":"tenant \"1\": Kunde \u00e9/7","tenant":"1"}',NULL,1580515200000,1580515200000,NULL,0,NULL);
INSERT INTO doudou_jobs VALUES('01a2faef-d3ff-7001-ac5d-28b86ecec122','case-stored-events.record',12,'{"change":{"org":2,"text":"b2"}}','{"key":"tenant \"2\": Kunde \u00e9/7","tenant":"2"}',NULL,1580515200000,1580515200000,NULL,0,NULL);
INSERT INTO doudou_jobs VALUES('01a2faef-dc52-7000-9164-e99709327f01','case-stored-events.step',12,'{"number":1,"org":2}','{"key":"tenant \"2\": Kunde \u00e9/7","tenant":"2"}',NULL,1580515200000,1580515200000,NULL,0,NULL);
INSERT INTO doudou_jobs VALUES('01a2faef-dc61-7000-96bb-5b61478abfa4','case-stored-events.step',12,'{"number":2,"org":1}','{"key":"tenant \"1\": Kunde \u00e9/7","tenant":"1"}',NULL,1580515200000,1580515200000,NULL,0,NULL);
INSERT INTO doudou_jobs VALUES('01a2faef-dc6d-7000-83ee-cae9b9a5d484','case-stored-events.step',12,'{"number":2,"org":2}','{"key":"tenant \"2\": Kunde \u00e9/7","tenant":"2"}',NULL,1580515200000,1580515200000,NULL,0,NULL);
INSERT INTO doudou_jobs VALUES('01a2faef-dc79-7000-b2d2-5165e8606fd5','case-stored-events.step',12,'{"number":3,"org":1}','{"key":"tenant \"1\": Kunde \u00e9/7","tenant":"1"}',NULL,1580515200000,1580515200000,NULL,0,NULL);
INSERT INTO doudou_jobs VALUES('01a2faef-dc89-7000-bc06-d8c3ee0d9a4e','case-stored-events.step',12,'{"number":3,"org":2}','{"key":"tenant \"2\": Kunde \u00e9/7","tenant":"2"}',NULL,1580515200000,1580515200000,NULL,0,NULL);
INSERT INTO doudou_jobs VALUES('01a2faef-dc90-7000-97f7-df017787126d','case-stored-events.rank',11,'{"text":"low"}','{"tenant":"1","priority":"low"}',NULL,1580515200000,1580515200000,NULL,0,NULL);
INSERT INTO doudou_jobs VALUES('01a2faef-dca1-7000-9075-e0549a301629','case-stored-events.rank',1,'{"text":"normal"}','{"tenant":"1"}',NULL,1580515200000,1580515200000,NULL,0,NULL);
INSERT INTO doudou_jobs VALUES('01a2faef-dca5-7000-955e-a933e81cf07c','case-stored-events.rank',10,'{"text":"high"}','{"tenant":"1","priority":"high"}',NULL,1580515200000,1580515200000,NULL,0,NULL);
INSERT INTO doudou_jobs VALUES('01a2faef-dcae-7000-9ad6-7ff33e784203','case-stored-events.remind',1,'{"text":"unique"}','{"unique":"tenant \"1\": Kunde \u00e9/7","tenant":"1"}','tenant "1": Kunde é/7',1580515200000,4765132800000,NULL,0,NULL);
INSERT INTO doudou_jobs VALUES('01a2faef-dcb9-7000-a36f-76d14692c93d','case-stored-events.remind',1,'{"text":"cancelled"}','{"tenant":"1"}',NULL,1580515200000,1580515200000,NULL,0,NULL);
INSERT INTO doudou_jobs VALUES('schedule-3730a259e48f768376c132cdca72b576','case-stored-events.report',14,'{"org":1}','{"key":"tenant \"1\": Kunde \u00e9/7","tenant":"1","schedule":{"name":"tenant \"1\": Kunde \u00e9/7","rule":{"cron":"0 12 29 2 *","zone":"Asia/Tokyo"},"missed":"all","stored_until":1580515200000,"latest":null}}',NULL,1580515200000,1582945200000,NULL,0,NULL);
INSERT INTO doudou_jobs VALUES('schedule-036af3e0a79a3cf883e237aab4d93c20','case-stored-events.report',14,'{"org":2}','{"key":"tenant \"2\": Kunde \u00e9/7","tenant":"2","schedule":{"name":"tenant \"2\": Kunde \u00e9/7","rule":{"cron":"0 12 29 2 *","zone":"UTC"},"missed":"all","stored_until":1580515200000,"latest":null}}',NULL,1580515200000,1582977600000,NULL,0,NULL);
CREATE TABLE IF NOT EXISTS "doudou_schedules" (kind text NOT NULL PRIMARY KEY, cron text NOT NULL, zone text NOT NULL, stored_until bigint NOT NULL);
CREATE TABLE IF NOT EXISTS "doudou_keys" (id text NOT NULL PRIMARY KEY, fingerprint text NOT NULL, answer text NOT NULL, expires_at bigint NOT NULL);
CREATE TABLE IF NOT EXISTS "doudou_turns" (id text NOT NULL PRIMARY KEY, kind text NOT NULL, line text NOT NULL, job text NOT NULL, format integer NOT NULL, state integer NOT NULL, place bigint NOT NULL);
INSERT INTO doudou_turns VALUES('1b2de10f8c1ef5374636c2178237e31f/0','case-stored-events.step','1b2de10f8c1ef5374636c2178237e31f','01a2faef-d263-7000-9e0a-50503f0e3210',1,2,-1);
INSERT INTO doudou_turns VALUES('01a2faef-d403-7000-9960-10fb0953a27d','case-stored-events.record','b7c03c20487bf6a06e7c70d08a4c7a5f','01a2faef-d3ff-7000-8d72-8e0a4323499e',1,1,1);
INSERT INTO doudou_turns VALUES('01a2faef-d403-7001-afa2-0c2ef78df048','case-stored-events.record','b2c3342bbd966a89d3ba64a6fb7b8c8c','01a2faef-d3ff-7001-ac5d-28b86ecec122',1,1,1);
INSERT INTO doudou_turns VALUES('01a2faef-dc58-7000-b540-23f845a54799','case-stored-events.step','086341268bf77242e7d09350976c2741','01a2faef-dc52-7000-9164-e99709327f01',1,1,1);
INSERT INTO doudou_turns VALUES('01a2faef-dc65-7000-a820-8bb3555abe6d','case-stored-events.step','1b2de10f8c1ef5374636c2178237e31f','01a2faef-dc61-7000-96bb-5b61478abfa4',1,1,0);
INSERT INTO doudou_turns VALUES('01a2faef-dc73-7000-810f-3e9c84db8917','case-stored-events.step','086341268bf77242e7d09350976c2741','01a2faef-dc6d-7000-83ee-cae9b9a5d484',1,1,2);
INSERT INTO doudou_turns VALUES('01a2faef-dc7d-7000-9f5b-f00a631971ee','case-stored-events.step','1b2de10f8c1ef5374636c2178237e31f','01a2faef-dc79-7000-b2d2-5165e8606fd5',1,1,1);
INSERT INTO doudou_turns VALUES('01a2faef-dc8d-7000-8605-d19f29c125d2','case-stored-events.step','086341268bf77242e7d09350976c2741','01a2faef-dc89-7000-bc06-d8c3ee0d9a4e',1,1,3);
CREATE TABLE IF NOT EXISTS "doudou_logins" (id text NOT NULL PRIMARY KEY, kind text NOT NULL, holder text, parent text, account text, detail text, created_at bigint NOT NULL, expires_at bigint NOT NULL);
INSERT INTO doudou_logins VALUES('0ca9cf6ecbb74ded7c790f5919b72825c926d604f2f30ebefd0d3bbeb3594599','known','','','','',1580515200000,1588291200000);
INSERT INTO doudou_logins VALUES('2238b3429e88fe5e469732384fb4063416fb1e9ddfabac5059ea23cf64881ebb','session','30a97635c511b52d08a017c0aa702087d8f9c5b41a9818c83d4a85ed1094a507','','1','13d87377d52b878f320c05e3aad2206979b480d3b5e9adb79f1847ef0d23ed3e',1580515200000,6980515200000);
INSERT INTO doudou_logins VALUES('2a02d9ba96a51a6fd16bbb5e85b51e70894c5e1426c91f659190baeecc9efbfd','access','30a97635c511b52d08a017c0aa702087d8f9c5b41a9818c83d4a85ed1094a507','2238b3429e88fe5e469732384fb4063416fb1e9ddfabac5059ea23cf64881ebb','1','9127f4fb3f7ca2f42539f4ea83877cecc883e7a91e80e4bb940c1bc2773e00d6',1580515200000,5180515200000);
INSERT INTO doudou_logins VALUES('d3e3a26a47cdb9a7d6254da2742c9b3f8ca3dbf820321510dec7887d1d4d69fa','access','30a97635c511b52d08a017c0aa702087d8f9c5b41a9818c83d4a85ed1094a507','2238b3429e88fe5e469732384fb4063416fb1e9ddfabac5059ea23cf64881ebb','1','9127f4fb3f7ca2f42539f4ea83877cecc883e7a91e80e4bb940c1bc2773e00d6',1580515200000,5180515200000);
INSERT INTO doudou_logins VALUES('cf607716783c9958581f79c50ec9724d41f9ddce73a25d58ff7eefd9f61f785d','grace','','2238b3429e88fe5e469732384fb4063416fb1e9ddfabac5059ea23cf64881ebb','','3f59437b028aa493b26016caa2f7acc4ca1e3afb575702ab350f1532bf17e6d6',1580515200000,1580515230000);
INSERT INTO doudou_logins VALUES('be2a943b65787ff30c8789fe743b5c935d32ca52b0856d99e2f846491d4623a6','access','30a97635c511b52d08a017c0aa702087d8f9c5b41a9818c83d4a85ed1094a507','cae781bf3f64b1102bc9c55410897ef16835a4d155f5e1f73aacc6db932b88a0','1','9127f4fb3f7ca2f42539f4ea83877cecc883e7a91e80e4bb940c1bc2773e00d6',1580515200000,5180515200000);
INSERT INTO doudou_logins VALUES('5d8dd7faceb2faf45ea0f00bea7712d6d2bcd7f3ad47831de7571d9e159a960b','single-use','30a97635c511b52d08a017c0aa702087d8f9c5b41a9818c83d4a85ed1094a507','','1','b2582a1f3ea3342285add6839782558f28ba004f2fdfbdbe3a1650c54802a0a3',1580515200000,7887715200000);
INSERT INTO doudou_logins VALUES('b7c4ddcb42fe42713b2aa96e65d8f7fda9af2108fad8c4e772c512fa0b738ac9','api-key','30a97635c511b52d08a017c0aa702087d8f9c5b41a9818c83d4a85ed1094a507','','1','{"name":"script","scopes":["read"],"table":"db89a770","marks":{"":"36a3d1b517699d5b84981ec5c54551c6ea9386b6670a58af0622eadf39320e61"}}',1580515200000,7887715200000);
INSERT INTO doudou_logins VALUES('d8bc45fcdf10916d34dde7865a189100e787b697fb0f09399a14ffb536be456c','api-key','30a97635c511b52d08a017c0aa702087d8f9c5b41a9818c83d4a85ed1094a507','','1','{"name":"other","scopes":["write"],"table":"db89a770","marks":{"":"36a3d1b517699d5b84981ec5c54551c6ea9386b6670a58af0622eadf39320e61"}}',1580515200000,7887715200000);
CREATE TABLE IF NOT EXISTS "doudou_events" (id integer PRIMARY KEY, topic text NOT NULL, place bigint, mark bigint NOT NULL, line text NOT NULL, payload text NOT NULL, context text NOT NULL, placed_at bigint, expires_at bigint);
INSERT INTO doudou_events VALUES(1,'desk.changes',1,79375915170351,'cb78c19f5b55f4b60e14f1c21d4d8fd5','{"org":1,"text":"a1"}','{"key":"tenant \"1\": Kunde \u00e9/7","tenant":"1"}',1580515200000,7887715200000);
INSERT INTO doudou_events VALUES(2,'desk.changes',2,242663991933286,'41a0075f770c6e2cb22c6eca9ed23711','{"org":2,"text":"b1"}','{"key":"tenant \"2\": Kunde \u00e9/7","tenant":"2"}',1580515200000,7887715200000);
INSERT INTO doudou_events VALUES(3,'desk.changes',3,187807986792071,'cb78c19f5b55f4b60e14f1c21d4d8fd5','{"org":1,"text":"a2"}','{"key":"tenant \"1\": Kunde \u00e9/7","tenant":"1"}',1580515200000,7887715200000);
INSERT INTO doudou_events VALUES(4,'desk.changes',4,227727496982842,'41a0075f770c6e2cb22c6eca9ed23711','{"org":2,"text":"b2"}','{"key":"tenant \"2\": Kunde \u00e9/7","tenant":"2"}',1580515200000,7887715200000);
INSERT INTO doudou_events VALUES(5,'desk.changes',5,14464471740639,'cb78c19f5b55f4b60e14f1c21d4d8fd5','{"org":1,"text":"a3"}','{"key":"tenant \"1\": Kunde \u00e9/7","tenant":"1"}',1580515200000,7887715200000);
INSERT INTO doudou_events VALUES(6,'desk.changes',6,139932351150888,'41a0075f770c6e2cb22c6eca9ed23711','{"org":2,"text":"b3"}','{"key":"tenant \"2\": Kunde \u00e9/7","tenant":"2"}',1580515200000,7887715200000);
CREATE TABLE IF NOT EXISTS "doudou_subscriptions" (id text NOT NULL PRIMARY KEY, last_event text NOT NULL, complete_at bigint NOT NULL, holder bigint NOT NULL, held_until bigint NOT NULL, is_gone integer NOT NULL, problem text);
INSERT INTO doudou_subscriptions VALUES('desk.notes','4-cf1df090313a',1580515200000,7831901777237700044,0,0,NULL);
CREATE TABLE doudou_versions (id varchar(16) NOT NULL PRIMARY KEY, number bigint NOT NULL, service text NOT NULL, name text NOT NULL, has_started integer NOT NULL, seen_at bigint NOT NULL, needed_until bigint NOT NULL, definition text NOT NULL);
INSERT INTO doudou_versions VALUES('eb193248cf794a4a',1,'desk','1.0.0',1,1799506350633,1799592810633,'[{"name":"account","columns":[{"name":"id","holds":{"integer":[0,18446744073709551615]},"inserts":"may_omit","is_nullable":false,"reads_zero":true},{"name":"name","holds":{"text":255},"inserts":"set","is_nullable":false,"reads_zero":true},{"name":"password_hash","holds":{"text":255},"inserts":"set","is_nullable":false,"reads_zero":true}],"rules":["primary key (id)","unique index (name)"],"details":247911287,"meanings":{},"unsettled":[]},{"name":"note","columns":[{"name":"id","holds":{"integer":[0,18446744073709551615]},"inserts":"may_omit","is_nullable":false,"reads_zero":true},{"name":"org_id","holds":{"integer":[0,18446744073709551615]},"inserts":"set","is_nullable":false,"reads_zero":true},{"name":"ticket_id","holds":{"integer":[0,18446744073709551615]},"inserts":"set","is_nullable":false,"reads_zero":true},{"name":"text","holds":{"text":255},"inserts":"set","is_nullable":false,"reads_zero":true}],"rules":["primary key (id)","index (org_id)","foreign key (ticket_id) to ticket","foreign key (org_id, ticket_id) to ticket"],"details":2603622619,"meanings":{},"unsettled":[]},{"name":"ticket","columns":[{"name":"id","holds":{"integer":[0,18446744073709551615]},"inserts":"may_omit","is_nullable":false,"reads_zero":true},{"name":"org_id","holds":{"integer":[0,18446744073709551615]},"inserts":"set","is_nullable":false,"reads_zero":true},{"name":"number","holds":{"integer":[0,4294967295]},"inserts":"set","is_nullable":false,"reads_zero":true},{"name":"subject","holds":{"text":255},"inserts":"set","is_nullable":false,"reads_zero":true},{"name":"body","holds":{"text":65535},"inserts":"set","is_nullable":false,"reads_zero":true}],"rules":["primary key (id)","unique index (org_id, number)","full-text index (subject, body)","unique index (org_id, id)"],"details":2326170055,"meanings":{},"unsettled":[]}]');
CREATE TABLE doudou_steps (name varchar(190) NOT NULL PRIMARY KEY, kind varchar(16) NOT NULL, state text NOT NULL);
CREATE TABLE doudou_history (id bigint NOT NULL PRIMARY KEY, started_at bigint NOT NULL, account text NOT NULL, caller text NOT NULL, statements text NOT NULL, outcome text NOT NULL);
INSERT INTO doudou_history VALUES(1799506350559411180,1799506350559,'','desk 1.0.0 (eb1932)',replace('CREATE TABLE "ticket" (\n  "id" INTEGER /* bigint unsigned */ PRIMARY KEY AUTOINCREMENT CHECK ("id" >= 0),\n  "org_id" INTEGER /* bigint unsigned */ NOT NULL CHECK ("org_id" >= 0),\n  "number" INTEGER /* int unsigned */ NOT NULL CHECK ("number" BETWEEN 0 AND 4294967295),\n  "subject" TEXT /* varchar(255) */ NOT NULL CHECK (length("subject") <= 255),\n  "body" TEXT /* text */ NOT NULL CHECK (length(CAST("body" AS BLOB)) <= 65535)\n) STRICT;\nCREATE UNIQUE INDEX "ticket.org_id_number_idx" ON "ticket" ("org_id", "number");\nCREATE UNIQUE INDEX "ticket.org_id_id_idx" ON "ticket" ("org_id", "id");\nCREATE VIRTUAL TABLE "ticket.doudou_search(subject,body)" USING fts5(c0, c1);\nCREATE TABLE "ticket.doudou_search(subject,body)_keys" (id INTEGER PRIMARY KEY, k0 INTEGER, UNIQUE (k0));\nCREATE TRIGGER "ticket.doudou_search(subject,body)_insert" AFTER INSERT ON "ticket" BEGIN\n  DELETE FROM "ticket.doudou_search(subject,body)" WHERE rowid = (SELECT id FROM "ticket.doudou_search(subject,body)_keys" WHERE ("ticket.doudou_search(subject,body)_keys".k0) = (NEW."id"));\n  DELETE FROM "ticket.doudou_search(subject,body)_keys" WHERE ("ticket.doudou_search(subject,body)_keys".k0) = (NEW."id");\n  INSERT INTO "ticket.doudou_search(subject,body)_keys" (k0) SELECT NEW."id";\n  INSERT INTO "ticket.doudou_search(subject,body)" (rowid, c0, c1) SELECT "ticket.doudou_search(subject,body)_keys".id, own."subject", own."body" FROM "ticket.doudou_search(subject,body)_keys" CROSS JOIN "ticket" AS own ON ("ticket.doudou_search(subject,body)_keys".k0) = (own."id") WHERE ("ticket.doudou_search(subject,body)_keys".k0) = (NEW."id");\nEND;\nCREATE TRIGGER "ticket.doudou_search(subject,body)_update" AFTER UPDATE ON "ticket" WHEN (NEW."subject", NEW."body") IS NOT (OLD."subject", OLD."body") OR (NEW."id") IS NOT (OLD."id") BEGIN\n  DELETE FROM "ticket.doudou_search(subject,body)" WHERE rowid = (SELECT id FROM "ticket.doudou_search(subject,body)_keys" WHERE ("ticket.doudou_search(subject,body)_keys".k0) = (OLD."id"));\n  DELETE FROM "ticket.doudou_search(subject,body)_keys" WHERE ("ticket.doudou_search(subject,body)_keys".k0) = (OLD."id");\n  DELETE FROM "ticket.doudou_search(subject,body)" WHERE rowid = (SELECT id FROM "ticket.doudou_search(subject,body)_keys" WHERE ("ticket.doudou_search(subject,body)_keys".k0) = (NEW."id"));\n  DELETE FROM "ticket.doudou_search(subject,body)_keys" WHERE ("ticket.doudou_search(subject,body)_keys".k0) = (NEW."id");\n  INSERT INTO "ticket.doudou_search(subject,body)_keys" (k0) SELECT NEW."id";\n  INSERT INTO "ticket.doudou_search(subject,body)" (rowid, c0, c1) SELECT "ticket.doudou_search(subject,body)_keys".id, own."subject", own."body" FROM "ticket.doudou_search(subject,body)_keys" CROSS JOIN "ticket" AS own ON ("ticket.doudou_search(subject,body)_keys".k0) = (own."id") WHERE ("ticket.doudou_search(subject,body)_keys".k0) = (NEW."id");\nEND;\nCREATE TRIGGER "ticket.doudou_search(subject,body)_delete" AFTER DELETE ON "ticket" BEGIN\n  DELETE FROM "ticket.doudou_search(subject,body)" WHERE rowid = (SELECT id FROM "ticket.doudou_search(subject,body)_keys" WHERE ("ticket.doudou_search(subject,body)_keys".k0) = (OLD."id"));\n  DELETE FROM "ticket.doudou_search(subject,body)_keys" WHERE ("ticket.doudou_search(subject,body)_keys".k0) = (OLD."id");\nEND;\nINSERT INTO "ticket.doudou_search(subject,body)_keys" (k0) SELECT own."id" FROM "ticket" AS own;\nINSERT INTO "ticket.doudou_search(subject,body)" (rowid, c0, c1) SELECT "ticket.doudou_search(subject,body)_keys".id, own."subject", own."body" FROM "ticket.doudou_search(subject,body)_keys" CROSS JOIN "ticket" AS own ON ("ticket.doudou_search(subject,body)_keys".k0) = (own."id");\nCREATE TABLE "note" (\n  "id" INTEGER /* bigint unsigned */ PRIMARY KEY AUTOINCREMENT CHECK ("id" >= 0),\n  "org_id" INTEGER /* bigint unsigned */ NOT NULL CHECK ("org_id" >= 0),\n  "ticket_id" INTEGER /* bigint unsigned */ NOT NULL CHECK ("ticket_id" >= 0),\n  "text" TEXT /* varchar(255) */ NOT NULL CHECK (length("text") <= 255),\n  CONSTRAINT "fk_ticket_id_ticket_id" FOREIGN KEY ("ticket_id") REFERENCES "ticket" ("id"),\n  CONSTRAINT "fk_org_id_ticket_id_ticket_org_id_id" FOREIGN KEY ("org_id", "ticket_id") REFERENCES "ticket" ("org_id", "id")\n) STRICT;\nCREATE INDEX "note.org_id_idx" ON "note" ("org_id");\nCREATE INDEX "note.fk_ticket_id_ticket_id" ON "note" ("ticket_id");\nCREATE INDEX "note.fk_org_id_ticket_id_ticket_org_id_id" ON "note" ("org_id", "ticket_id");\nCREATE TABLE "account" (\n  "id" INTEGER /* bigint unsigned */ PRIMARY KEY AUTOINCREMENT CHECK ("id" >= 0),\n  "name" TEXT /* varchar(255) */ NOT NULL CHECK (length("name") <= 255),\n  "password_hash" TEXT /* varchar(255) */ NOT NULL CHECK (length("password_hash") <= 255)\n) STRICT;\nCREATE UNIQUE INDEX "account.name_idx" ON "account" ("name")','\n',char(10)),'done');
CREATE TABLE IF NOT EXISTS "ticket" (
  "id" INTEGER /* bigint unsigned */ PRIMARY KEY AUTOINCREMENT CHECK ("id" >= 0),
  "org_id" INTEGER /* bigint unsigned */ NOT NULL CHECK ("org_id" >= 0),
  "number" INTEGER /* int unsigned */ NOT NULL CHECK ("number" BETWEEN 0 AND 4294967295),
  "subject" TEXT /* varchar(255) */ NOT NULL CHECK (length("subject") <= 255),
  "body" TEXT /* text */ NOT NULL CHECK (length(CAST("body" AS BLOB)) <= 65535)
) STRICT;
INSERT INTO ticket VALUES(1,1,1,'Otter','eats green urchins');
INSERT INTO ticket VALUES(2,2,1,'Otter','visits école');
INSERT INTO ticket VALUES(3,1,2,'Walrus','urchins green otter');
PRAGMA writable_schema=ON;
INSERT INTO sqlite_schema(type,name,tbl_name,rootpage,sql)VALUES('table','ticket.doudou_search(subject,body)','ticket.doudou_search(subject,body)',0,'CREATE VIRTUAL TABLE "ticket.doudou_search(subject,body)" USING fts5(c0, c1)');
CREATE TABLE IF NOT EXISTS 'ticket.doudou_search(subject,body)_data'(id INTEGER PRIMARY KEY, block BLOB);
INSERT INTO "ticket.doudou_search(subject,body)_data" VALUES(1,X'030308');
INSERT INTO "ticket.doudou_search(subject,body)_data" VALUES(10,X'000000000103030003010101020101030101');
INSERT INTO "ticket.doudou_search(subject,body)_data" VALUES(137438953473,X'0000003305306561747301060101020105677265656e010601010301056f74746572010202010775726368696e730106010104040b0c0a');
INSERT INTO "ticket.doudou_search(subject,body)_data" VALUES(274877906945,X'00000027063065636f6c65020601010301056f7474657202020201067669736974730206010102040c0a');
INSERT INTO "ticket.doudou_search(subject,body)_data" VALUES(412316860417,X'000000350630677265656e030601010301056f747465720306010104010775726368696e730306010102010677616c727573030202040c0c0e');
CREATE TABLE IF NOT EXISTS 'ticket.doudou_search(subject,body)_idx'(segid, term, pgno, PRIMARY KEY(segid, term)) WITHOUT ROWID;
INSERT INTO "ticket.doudou_search(subject,body)_idx" VALUES(1,X'',2);
INSERT INTO "ticket.doudou_search(subject,body)_idx" VALUES(2,X'',2);
INSERT INTO "ticket.doudou_search(subject,body)_idx" VALUES(3,X'',2);
CREATE TABLE IF NOT EXISTS 'ticket.doudou_search(subject,body)_content'(id INTEGER PRIMARY KEY, c0, c1);
INSERT INTO "ticket.doudou_search(subject,body)_content" VALUES(1,'Otter','eats green urchins');
INSERT INTO "ticket.doudou_search(subject,body)_content" VALUES(2,'Otter','visits école');
INSERT INTO "ticket.doudou_search(subject,body)_content" VALUES(3,'Walrus','urchins green otter');
CREATE TABLE IF NOT EXISTS 'ticket.doudou_search(subject,body)_docsize'(id INTEGER PRIMARY KEY, sz BLOB);
INSERT INTO "ticket.doudou_search(subject,body)_docsize" VALUES(1,X'0103');
INSERT INTO "ticket.doudou_search(subject,body)_docsize" VALUES(2,X'0102');
INSERT INTO "ticket.doudou_search(subject,body)_docsize" VALUES(3,X'0103');
CREATE TABLE IF NOT EXISTS 'ticket.doudou_search(subject,body)_config'(k PRIMARY KEY, v) WITHOUT ROWID;
INSERT INTO "ticket.doudou_search(subject,body)_config" VALUES('version',4);
CREATE TABLE IF NOT EXISTS "ticket.doudou_search(subject,body)_keys" (id INTEGER PRIMARY KEY, k0 INTEGER, UNIQUE (k0));
INSERT INTO "ticket.doudou_search(subject,body)_keys" VALUES(1,1);
INSERT INTO "ticket.doudou_search(subject,body)_keys" VALUES(2,2);
INSERT INTO "ticket.doudou_search(subject,body)_keys" VALUES(3,3);
CREATE TABLE IF NOT EXISTS "note" (
  "id" INTEGER /* bigint unsigned */ PRIMARY KEY AUTOINCREMENT CHECK ("id" >= 0),
  "org_id" INTEGER /* bigint unsigned */ NOT NULL CHECK ("org_id" >= 0),
  "ticket_id" INTEGER /* bigint unsigned */ NOT NULL CHECK ("ticket_id" >= 0),
  "text" TEXT /* varchar(255) */ NOT NULL CHECK (length("text") <= 255),
  CONSTRAINT "fk_ticket_id_ticket_id" FOREIGN KEY ("ticket_id") REFERENCES "ticket" ("id"),
  CONSTRAINT "fk_org_id_ticket_id_ticket_org_id_id" FOREIGN KEY ("org_id", "ticket_id") REFERENCES "ticket" ("org_id", "id")
) STRICT;
INSERT INTO note VALUES(1,1,1,'a1');
INSERT INTO note VALUES(2,2,2,'b1');
CREATE TABLE IF NOT EXISTS "account" (
  "id" INTEGER /* bigint unsigned */ PRIMARY KEY AUTOINCREMENT CHECK ("id" >= 0),
  "name" TEXT /* varchar(255) */ NOT NULL CHECK (length("name") <= 255),
  "password_hash" TEXT /* varchar(255) */ NOT NULL CHECK (length("password_hash") <= 255)
) STRICT;
INSERT INTO account VALUES(1,'ada','$argon2id$v=19$m=19456,t=2,p=1$8IAjKykmVWHWOPvKXWzDMA$KkcJHq7sG16FBzRYszNoxoguFP/UNOlkPS53HXf1nM4');
DELETE FROM sqlite_sequence;
INSERT INTO sqlite_sequence VALUES('ticket',3);
INSERT INTO sqlite_sequence VALUES('note',2);
INSERT INTO sqlite_sequence VALUES('account',1);
CREATE INDEX "doudou_jobs_due" ON "doudou_jobs" (kind, format, due_at);
CREATE UNIQUE INDEX "doudou_jobs_key" ON "doudou_jobs" (unique_key, kind) WHERE unique_key IS NOT NULL;
CREATE INDEX "doudou_keys_expiry" ON "doudou_keys" (expires_at);
CREATE INDEX "doudou_turns_line" ON "doudou_turns" (line, place);
CREATE INDEX "doudou_turns_state" ON "doudou_turns" (state, kind, line);
CREATE INDEX "doudou_logins_holder" ON "doudou_logins" (holder, kind);
CREATE INDEX "doudou_logins_expiry" ON "doudou_logins" (expires_at);
CREATE INDEX "doudou_events_new" ON "doudou_events" (topic, place, id) WHERE place IS NULL;
CREATE UNIQUE INDEX "doudou_events_place" ON "doudou_events" (topic, place) WHERE place IS NOT NULL;
CREATE INDEX "doudou_events_line" ON "doudou_events" (line, place) WHERE place IS NOT NULL;
CREATE UNIQUE INDEX "ticket.org_id_number_idx" ON "ticket" ("org_id", "number");
CREATE UNIQUE INDEX "ticket.org_id_id_idx" ON "ticket" ("org_id", "id");
CREATE TRIGGER "ticket.doudou_search(subject,body)_insert" AFTER INSERT ON "ticket" BEGIN
  DELETE FROM "ticket.doudou_search(subject,body)" WHERE rowid = (SELECT id FROM "ticket.doudou_search(subject,body)_keys" WHERE ("ticket.doudou_search(subject,body)_keys".k0) = (NEW."id"));
  DELETE FROM "ticket.doudou_search(subject,body)_keys" WHERE ("ticket.doudou_search(subject,body)_keys".k0) = (NEW."id");
  INSERT INTO "ticket.doudou_search(subject,body)_keys" (k0) SELECT NEW."id";
  INSERT INTO "ticket.doudou_search(subject,body)" (rowid, c0, c1) SELECT "ticket.doudou_search(subject,body)_keys".id, own."subject", own."body" FROM "ticket.doudou_search(subject,body)_keys" CROSS JOIN "ticket" AS own ON ("ticket.doudou_search(subject,body)_keys".k0) = (own."id") WHERE ("ticket.doudou_search(subject,body)_keys".k0) = (NEW."id");
END;
CREATE TRIGGER "ticket.doudou_search(subject,body)_update" AFTER UPDATE ON "ticket" WHEN (NEW."subject", NEW."body") IS NOT (OLD."subject", OLD."body") OR (NEW."id") IS NOT (OLD."id") BEGIN
  DELETE FROM "ticket.doudou_search(subject,body)" WHERE rowid = (SELECT id FROM "ticket.doudou_search(subject,body)_keys" WHERE ("ticket.doudou_search(subject,body)_keys".k0) = (OLD."id"));
  DELETE FROM "ticket.doudou_search(subject,body)_keys" WHERE ("ticket.doudou_search(subject,body)_keys".k0) = (OLD."id");
  DELETE FROM "ticket.doudou_search(subject,body)" WHERE rowid = (SELECT id FROM "ticket.doudou_search(subject,body)_keys" WHERE ("ticket.doudou_search(subject,body)_keys".k0) = (NEW."id"));
  DELETE FROM "ticket.doudou_search(subject,body)_keys" WHERE ("ticket.doudou_search(subject,body)_keys".k0) = (NEW."id");
  INSERT INTO "ticket.doudou_search(subject,body)_keys" (k0) SELECT NEW."id";
  INSERT INTO "ticket.doudou_search(subject,body)" (rowid, c0, c1) SELECT "ticket.doudou_search(subject,body)_keys".id, own."subject", own."body" FROM "ticket.doudou_search(subject,body)_keys" CROSS JOIN "ticket" AS own ON ("ticket.doudou_search(subject,body)_keys".k0) = (own."id") WHERE ("ticket.doudou_search(subject,body)_keys".k0) = (NEW."id");
END;
CREATE TRIGGER "ticket.doudou_search(subject,body)_delete" AFTER DELETE ON "ticket" BEGIN
  DELETE FROM "ticket.doudou_search(subject,body)" WHERE rowid = (SELECT id FROM "ticket.doudou_search(subject,body)_keys" WHERE ("ticket.doudou_search(subject,body)_keys".k0) = (OLD."id"));
  DELETE FROM "ticket.doudou_search(subject,body)_keys" WHERE ("ticket.doudou_search(subject,body)_keys".k0) = (OLD."id");
END;
CREATE INDEX "note.org_id_idx" ON "note" ("org_id");
CREATE INDEX "note.fk_ticket_id_ticket_id" ON "note" ("ticket_id");
CREATE INDEX "note.fk_org_id_ticket_id_ticket_org_id_id" ON "note" ("org_id", "ticket_id");
CREATE UNIQUE INDEX "account.name_idx" ON "account" ("name");
PRAGMA writable_schema=OFF;
COMMIT;
