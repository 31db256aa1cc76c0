-- Soft deletes and timestamps as other frameworks store them.
CREATE TABLE t_flag (id INTEGER PRIMARY KEY, deleted INTEGER DEFAULT 0, version INTEGER, create_time INTEGER);
INSERT INTO t_flag VALUES (1, 0, 1, 1700000000000), (2, NULL, 1, NULL);
CREATE TABLE t_letter (id INTEGER PRIMARY KEY, del_flag TEXT DEFAULT '0', user_pass TEXT, updated_at DATETIME);
INSERT INTO t_letter VALUES (1, '2', 'a', '2020-01-02 03:04:05.678');
CREATE TABLE t_unix (id INTEGER PRIMARY KEY, deletedAt INTEGER);
INSERT INTO t_unix VALUES (1, 0), (2, 1700000000000);
CREATE TABLE t_plain (id INTEGER PRIMARY KEY, can_delete INTEGER, pass TEXT, boarding_pass TEXT, gone INTEGER NOT NULL DEFAULT 0);
-- These need an option, or can't be followed.
CREATE TABLE t_word (id INTEGER PRIMARY KEY, is_deleted TEXT);
INSERT INTO t_word VALUES (1, 'N');
CREATE TABLE t_both (id INTEGER PRIMARY KEY, is_del INTEGER, deleted_at DATETIME);
CREATE TABLE t_empty (id INTEGER PRIMARY KEY, is_del INTEGER NOT NULL);
