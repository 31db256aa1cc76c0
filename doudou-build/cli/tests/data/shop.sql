CREATE DATABASE shop CHARACTER SET utf8mb4;
CREATE USER shop@'127.0.0.1' IDENTIFIED BY 'hunter$2';
GRANT ALL ON shop.* TO shop@'127.0.0.1';
USE shop;
CREATE TABLE customer (
  id int unsigned AUTO_INCREMENT PRIMARY KEY,
  FullName varchar(10) NOT NULL UNIQUE,
  type enum('private', 'small firm') NOT NULL DEFAULT 'private',
  credit decimal(8, 2),
  born date,
  call_at time,
  photo blob,
  notes json,
  letters int AS (length(FullName)),
  changed timestamp NOT NULL DEFAULT current_timestamp ON UPDATE current_timestamp,
  KEY (type)
);
CREATE TABLE domain (
  customer_id int unsigned,
  name varchar(40),
  PRIMARY KEY (name, customer_id),
  FOREIGN KEY (customer_id) REFERENCES customer (id)
);
CREATE TABLE `match` (type int PRIMARY KEY, page_size int, played date NOT NULL, KEY (page_size), KEY (played));
INSERT INTO `match` VALUES (1, 1, '0000-00-00');
CREATE TABLE log (line text);
CREATE TABLE problem (id binary(2) PRIMARY KEY, solved date NOT NULL DEFAULT '0000-00-00', KEY (solved));
CREATE TABLE page_domain (id int PRIMARY KEY);
CREATE TABLE _prisma_migrations (id int PRIMARY KEY);
CREATE VIEW names AS SELECT FullName FROM customer;
INSERT INTO customer (FullName, credit, born, call_at, photo, notes)
  VALUES ('Ada', 1.50, '1815-12-10', '25:00:00', 'x', '{"a": 1}');
