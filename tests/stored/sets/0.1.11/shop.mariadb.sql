
/*!40101 SET @OLD_CHARACTER_SET_CLIENT=@@CHARACTER_SET_CLIENT */;
/*!40101 SET @OLD_CHARACTER_SET_RESULTS=@@CHARACTER_SET_RESULTS */;
/*!40101 SET @OLD_COLLATION_CONNECTION=@@COLLATION_CONNECTION */;
/*!40101 SET NAMES utf8mb4 */;
/*!40103 SET @OLD_TIME_ZONE=@@TIME_ZONE */;
/*!40103 SET TIME_ZONE='+00:00' */;
/*!40014 SET @OLD_UNIQUE_CHECKS=@@UNIQUE_CHECKS, UNIQUE_CHECKS=0 */;
/*!40014 SET @OLD_FOREIGN_KEY_CHECKS=@@FOREIGN_KEY_CHECKS, FOREIGN_KEY_CHECKS=0 */;
/*!40101 SET @OLD_SQL_MODE=@@SQL_MODE, SQL_MODE='NO_AUTO_VALUE_ON_ZERO' */;
/*!40111 SET @OLD_SQL_NOTES=@@SQL_NOTES, SQL_NOTES=0 */;
DROP TABLE IF EXISTS `book`;
/*!40101 SET @saved_cs_client     = @@character_set_client */;
/*!40101 SET character_set_client = utf8mb4 */;
CREATE TABLE `book` (
  `id` bigint(20) unsigned NOT NULL AUTO_INCREMENT,
  `title` varchar(255) NOT NULL,
  `price` int(10) unsigned NOT NULL,
  `cents` int(10) unsigned DEFAULT NULL,
  `letters` int(10) unsigned DEFAULT NULL,
  PRIMARY KEY (`id`)
) ENGINE=InnoDB AUTO_INCREMENT=4 DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_unicode_520_ci;
/*!40101 SET character_set_client = @saved_cs_client */;

LOCK TABLES `book` WRITE;
/*!40000 ALTER TABLE `book` DISABLE KEYS */;
INSERT INTO `book` VALUES
(1,'Emma',1001,1001,4),
(2,'Ulysses',1290,1290,7),
(3,'Dune',500,500,99);
/*!40000 ALTER TABLE `book` ENABLE KEYS */;
UNLOCK TABLES;
/*!50003 SET @saved_cs_client      = @@character_set_client */ ;
/*!50003 SET @saved_cs_results     = @@character_set_results */ ;
/*!50003 SET @saved_col_connection = @@collation_connection */ ;
/*!50003 SET character_set_client  = utf8mb4 */ ;
/*!50003 SET character_set_results = utf8mb4 */ ;
/*!50003 SET collation_connection  = utf8mb4_general_ci */ ;
/*!50003 SET @saved_sql_mode       = @@sql_mode */ ;
/*!50003 SET sql_mode              = 'NO_AUTO_VALUE_ON_ZERO,STRICT_ALL_TABLES,NO_ENGINE_SUBSTITUTION' */ ;
DELIMITER ;;
/*!50003 CREATE*/ /*!50003 TRIGGER doudou_link_000001_insert BEFORE insert ON `book` FOR EACH ROW BEGIN IF NEW.`cents` IS NOT NULL THEN SET NEW.`price` = NEW.`cents`; ELSE SET NEW.`cents` = NEW.`price`; END IF; END 
*/;;
DELIMITER ;
/*!50003 SET sql_mode              = @saved_sql_mode */ ;
/*!50003 SET character_set_client  = @saved_cs_client */ ;
/*!50003 SET character_set_results = @saved_cs_results */ ;
/*!50003 SET collation_connection  = @saved_col_connection */ ;
/*!50003 SET @saved_cs_client      = @@character_set_client */ ;
/*!50003 SET @saved_cs_results     = @@character_set_results */ ;
/*!50003 SET @saved_col_connection = @@collation_connection */ ;
/*!50003 SET character_set_client  = utf8mb4 */ ;
/*!50003 SET character_set_results = utf8mb4 */ ;
/*!50003 SET collation_connection  = utf8mb4_general_ci */ ;
/*!50003 SET @saved_sql_mode       = @@sql_mode */ ;
/*!50003 SET sql_mode              = 'NO_AUTO_VALUE_ON_ZERO,STRICT_ALL_TABLES,NO_ENGINE_SUBSTITUTION' */ ;
DELIMITER ;;
/*!50003 CREATE*/ /*!50003 TRIGGER doudou_link_000002_insert BEFORE insert ON `book` FOR EACH ROW BEGIN IF NOT (NEW.`letters` IS NOT NULL) THEN SET NEW.`letters` = (SELECT (length(title)
) FROM (SELECT NEW.`title` AS `title`, 0 AS doudou_row) AS `book`); IF NEW.`letters` IS NULL THEN SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = 'the fill or down of the required column letters gives NULL'; END IF; END IF; END 
*/;;
DELIMITER ;
/*!50003 SET sql_mode              = @saved_sql_mode */ ;
/*!50003 SET character_set_client  = @saved_cs_client */ ;
/*!50003 SET character_set_results = @saved_cs_results */ ;
/*!50003 SET collation_connection  = @saved_col_connection */ ;
/*!50003 SET @saved_cs_client      = @@character_set_client */ ;
/*!50003 SET @saved_cs_results     = @@character_set_results */ ;
/*!50003 SET @saved_col_connection = @@collation_connection */ ;
/*!50003 SET character_set_client  = utf8mb4 */ ;
/*!50003 SET character_set_results = utf8mb4 */ ;
/*!50003 SET collation_connection  = utf8mb4_general_ci */ ;
/*!50003 SET @saved_sql_mode       = @@sql_mode */ ;
/*!50003 SET sql_mode              = 'NO_AUTO_VALUE_ON_ZERO,STRICT_ALL_TABLES,NO_ENGINE_SUBSTITUTION' */ ;
DELIMITER ;;
/*!50003 CREATE*/ /*!50003 TRIGGER doudou_link_000001_update BEFORE update ON `book` FOR EACH ROW BEGIN IF (NOT (NEW.`cents` <=> OLD.`cents` AND CAST(NEW.`cents` AS BINARY) <=> CAST(OLD.`cents` AS BINARY))) THEN SET NEW.`price` = NEW.`cents`; ELSEIF (NOT (NEW.`price` <=> OLD.`price` AND CAST(NEW.`price` AS BINARY) <=> CAST(OLD.`price` AS BINARY))) THEN SET NEW.`cents` = NEW.`price`; END IF; END 
*/;;
DELIMITER ;
/*!50003 SET sql_mode              = @saved_sql_mode */ ;
/*!50003 SET character_set_client  = @saved_cs_client */ ;
/*!50003 SET character_set_results = @saved_cs_results */ ;
/*!50003 SET collation_connection  = @saved_col_connection */ ;
/*!50003 SET @saved_cs_client      = @@character_set_client */ ;
/*!50003 SET @saved_cs_results     = @@character_set_results */ ;
/*!50003 SET @saved_col_connection = @@collation_connection */ ;
/*!50003 SET character_set_client  = utf8mb4 */ ;
/*!50003 SET character_set_results = utf8mb4 */ ;
/*!50003 SET collation_connection  = utf8mb4_general_ci */ ;
/*!50003 SET @saved_sql_mode       = @@sql_mode */ ;
/*!50003 SET sql_mode              = 'NO_AUTO_VALUE_ON_ZERO,STRICT_ALL_TABLES,NO_ENGINE_SUBSTITUTION' */ ;
DELIMITER ;;
/*!50003 CREATE*/ /*!50003 TRIGGER doudou_link_000002_update BEFORE update ON `book` FOR EACH ROW BEGIN IF FALSE AND NOT ((NOT (NEW.`letters` <=> OLD.`letters` AND CAST(NEW.`letters` AS BINARY) <=> CAST(OLD.`letters` AS BINARY))) OR FALSE) THEN SET NEW.`letters` = (SELECT (length(title)
) FROM (SELECT NEW.`title` AS `title`, 0 AS doudou_row) AS `book`); IF NEW.`letters` IS NULL THEN SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = 'the fill or down of the required column letters gives NULL'; END IF;  ELSEIF (NEW.`letters` IS NULL) THEN SET NEW.`letters` = (SELECT (length(title)
) FROM (SELECT NEW.`title` AS `title`, 0 AS doudou_row) AS `book`); IF NEW.`letters` IS NULL THEN SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = 'the fill or down of the required column letters gives NULL'; END IF; END IF; END 
*/;;
DELIMITER ;
/*!50003 SET sql_mode              = @saved_sql_mode */ ;
/*!50003 SET character_set_client  = @saved_cs_client */ ;
/*!50003 SET character_set_results = @saved_cs_results */ ;
/*!50003 SET collation_connection  = @saved_col_connection */ ;
DROP TABLE IF EXISTS `doudou_history`;
/*!40101 SET @saved_cs_client     = @@character_set_client */;
/*!40101 SET character_set_client = utf8mb4 */;
CREATE TABLE `doudou_history` (
  `id` bigint(20) NOT NULL,
  `started_at` bigint(20) NOT NULL,
  `account` longtext NOT NULL,
  `caller` longtext NOT NULL,
  `statements` longtext NOT NULL,
  `outcome` longtext NOT NULL,
  PRIMARY KEY (`id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
/*!40101 SET character_set_client = @saved_cs_client */;

LOCK TABLES `doudou_history` WRITE;
/*!40000 ALTER TABLE `doudou_history` DISABLE KEYS */;
INSERT INTO `doudou_history` VALUES
(1799523047831234858,1799523047831,'dd@localhost','shop 1.0.0 (14289a)','CREATE TABLE `book` (\n  `id` bigint unsigned NOT NULL AUTO_INCREMENT,\n  `title` varchar(255) NOT NULL,\n  `price` int unsigned NOT NULL,\n  PRIMARY KEY (`id`)\n) DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_unicode_520_ci','done'),
(1799523048023183058,1799523048023,'dd@localhost','shop 2.0.0 (d7b9d7)','ALTER TABLE `book` ADD COLUMN `cents` int unsigned, ADD COLUMN `letters` int unsigned;\nCREATE TABLE `sale` (\n  `id` int unsigned NOT NULL AUTO_INCREMENT,\n  `book_id` bigint unsigned NOT NULL,\n  `token` binary(16) NOT NULL,\n  `stage` enum(\'Draft\',\'OnItsWay\',\'Paid\') NOT NULL,\n  `gift` tinyint(1) NOT NULL DEFAULT 1,\n  `small` tinyint NOT NULL,\n  `large` bigint NOT NULL,\n  `ratio` float NOT NULL,\n  `weight` double NOT NULL,\n  `total` decimal(12,3) NOT NULL CHECK (total >= 0),\n  `fee` decimal(18,4) NOT NULL,\n  `grade` char(1) NOT NULL,\n  `buyer` varchar(255) NOT NULL,\n  `note` text,\n  `scan` blob NOT NULL,\n  `address` varchar(45) NOT NULL,\n  `born` date,\n  `opens` time(6) NOT NULL,\n  `took` time(6) NOT NULL,\n  `made_at` datetime(6) NOT NULL,\n  `paid_at` datetime(6),\n  `tags` json NOT NULL,\n  `marks` json NOT NULL,\n  `extra` json NOT NULL,\n  `deleted_at` datetime(6),\n  PRIMARY KEY (`id`),\n  UNIQUE KEY `token_idx` (`token`),\n  KEY `stage_idx` (`stage`),\n  CONSTRAINT `fk_book_id_book_id` FOREIGN KEY (`book_id`) REFERENCES `book` (`id`) ON DELETE CASCADE\n) DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_unicode_520_ci COMMENT=\'Most types of columns.\'','done'),
(1799523048050651474,1799523048052,'dd@localhost','shop 2.0.0 (d7b9d7)','DROP TRIGGER IF EXISTS doudou_link_000001_insert; DROP TRIGGER IF EXISTS doudou_link_000001_update; CREATE TRIGGER doudou_link_000001_insert BEFORE insert ON `book` FOR EACH ROW BEGIN IF NEW.`cents` IS NOT NULL THEN SET NEW.`price` = NEW.`cents`; ELSE SET NEW.`cents` = NEW.`price`; END IF; END; CREATE TRIGGER doudou_link_000001_update BEFORE update ON `book` FOR EACH ROW BEGIN IF (NOT (NEW.`cents` <=> OLD.`cents` AND CAST(NEW.`cents` AS BINARY) <=> CAST(OLD.`cents` AS BINARY))) THEN SET NEW.`price` = NEW.`cents`; ELSEIF (NOT (NEW.`price` <=> OLD.`price` AND CAST(NEW.`price` AS BINARY) <=> CAST(OLD.`price` AS BINARY))) THEN SET NEW.`cents` = NEW.`price`; END IF; END;\n/* in batches of 1000 rows */ UPDATE `book` SET `cents` = `price` WHERE (NOT (`cents` <=> `price` AND CAST(`cents` AS BINARY) <=> CAST(`price` AS BINARY)));\n/* must find no row */ SELECT 1 FROM `book` WHERE (NOT (`cents` <=> `price` AND CAST(`cents` AS BINARY) <=> CAST(`price` AS BINARY))) LIMIT 1','done'),
(1799523048065929777,1799523048068,'dd@localhost','shop 2.0.0 (d7b9d7)','/* must find no row */ SELECT count(*) FROM `book` AS `book` WHERE 1 = 1 HAVING count(*) - count((length(title)\n)) > 0;\nDROP TRIGGER IF EXISTS doudou_link_000002_insert; DROP TRIGGER IF EXISTS doudou_link_000002_update; CREATE TRIGGER doudou_link_000002_insert BEFORE insert ON `book` FOR EACH ROW BEGIN IF NOT (NEW.`letters` IS NOT NULL) THEN SET NEW.`letters` = (SELECT (length(title)\n) FROM (SELECT NEW.`title` AS `title`, 0 AS doudou_row) AS `book`); IF NEW.`letters` IS NULL THEN SIGNAL SQLSTATE \'45000\' SET MESSAGE_TEXT = \'the fill or down of the required column letters gives NULL\'; END IF; END IF; END; CREATE TRIGGER doudou_link_000002_update BEFORE update ON `book` FOR EACH ROW BEGIN IF FALSE AND NOT ((NOT (NEW.`letters` <=> OLD.`letters` AND CAST(NEW.`letters` AS BINARY) <=> CAST(OLD.`letters` AS BINARY))) OR FALSE) THEN SET NEW.`letters` = (SELECT (length(title)\n) FROM (SELECT NEW.`title` AS `title`, 0 AS doudou_row) AS `book`); IF NEW.`letters` IS NULL THEN SIGNAL SQLSTATE \'45000\' SET MESSAGE_TEXT = \'the fill or down of the required column letters gives NULL\'; END IF;  ELSEIF (NEW.`letters` IS NULL) THEN SET NEW.`letters` = (SELECT (length(title)\n) FROM (SELECT NEW.`title` AS `title`, 0 AS doudou_row) AS `book`); IF NEW.`letters` IS NULL THEN SIGNAL SQLSTATE \'45000\' SET MESSAGE_TEXT = \'the fill or down of the required column letters gives NULL\'; END IF; END IF; END;\n/* in batches of 1000 rows */ UPDATE `book` SET `letters` = (length(title)\n) WHERE `letters` IS NULL OR (NOT (`letters` <=> (length(title)\n) AND CAST(`letters` AS BINARY) <=> CAST((length(title)\n) AS BINARY)))','done'),
(1799523048137531253,1799523048137,'dd@localhost','shop 2.0.0 (d7b9d7)','-- the step `a cent more`','done'),
(1799523048178835887,1799523048179,'dd@localhost','shop 2.0.0 (d7b9d7)','-- the step `ten cents more`','done');
/*!40000 ALTER TABLE `doudou_history` ENABLE KEYS */;
UNLOCK TABLES;
DROP TABLE IF EXISTS `doudou_jobs`;
/*!40101 SET @saved_cs_client     = @@character_set_client */;
/*!40101 SET character_set_client = utf8mb4 */;
CREATE TABLE `doudou_jobs` (
  `id` varchar(190) NOT NULL,
  `kind` varchar(190) NOT NULL,
  `format` int(11) NOT NULL,
  `payload` longtext NOT NULL,
  `context` longtext NOT NULL,
  `unique_key` varbinary(760) DEFAULT NULL,
  `created_at` bigint(20) NOT NULL,
  `due_at` bigint(20) DEFAULT NULL,
  `lease` bigint(20) DEFAULT NULL,
  `attempts` int(11) NOT NULL,
  `errors` longtext DEFAULT NULL,
  PRIMARY KEY (`id`),
  UNIQUE KEY `doudou_jobs_key` (`unique_key`,`kind`),
  KEY `doudou_jobs_due` (`kind`,`format`,`due_at`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
/*!40101 SET character_set_client = @saved_cs_client */;

LOCK TABLES `doudou_jobs` WRITE;
/*!40000 ALTER TABLE `doudou_jobs` DISABLE KEYS */;
INSERT INTO `doudou_jobs` VALUES
('01a2fbee-9bc5-7000-9200-937bb7379b34','case-stored-work.mail',1,'{\"to\":\"nobody\"}','{\"failures\":1}',NULL,1582938000000,NULL,NULL,1,'[{\"attempt\":1,\"at\":1582938000000,\"error\":\"the address is invalid\"}]'),
('01a2fbee-9c57-7000-b4c3-661a6154e5af','case-stored-work.leap_day',1,'{}','{\"tick\":1582941600000,\"failures\":1}',NULL,1582941600000,1582941600889,NULL,1,'[{\"attempt\":1,\"at\":1582941600000,\"error\":\"not today\"}]'),
('01a2fbee-9ca4-7000-a5f3-3a80f4308ef9','case-stored-work.pack',1,'{\"order_id\":18446744073709551615,\"parcel\":{\"to\":\"O\'Neil \\\\ \\\"李\\\" 🙂\",\"items\":[3,1,2],\"note\":null}}','{}',NULL,1582941600000,1582941600000,NULL,0,NULL),
('01a2fbee-9ca6-7000-9bc6-f54d80f86b7f','case-stored-work.restock',1,'{\"book_id\":2}','{}',NULL,1582941600000,1582941600000,NULL,0,NULL),
('01a2fbee-9ca7-7000-ab30-f192c732e536','case-stored-work.remind',1,'{\"text\":\"delayed\"}','{}',NULL,1582941600000,4736541600000,NULL,0,NULL),
('01a2fbee-9ca9-7000-a3ff-9d06af52b863','case-stored-work.remind',1,'{\"text\":\"unique\"}','{\"unique\":\"Kunde \\u00e9 7\"}',0x4B756E646520C3A92037,1582941600000,4765132800000,NULL,0,NULL),
('01a2fbee-9cb7-7000-bbf4-9f7198003d4f','shop.depot',1,'{\"method\":\"POST\",\"path\":\"/depots/north%201%2F%C3%A9/parcels\",\"query\":[{\"via\":\"a%26b\"},{\"via\":\"c\"}],\"headers\":[{\"x-till\":\"4\"},{\"content-type\":\"application/json\"}],\"body\":{\"json\":{\"to\":\"O\'Neil \\\\ \\\"李\\\" 🙂\",\"items\":[3,1,2],\"note\":null}},\"route\":11549668268942925703,\"result\":{\"is_empty\":true}}','{}',NULL,1582941600000,1582941600000,NULL,0,NULL),
('01a2fbee-9cb9-7000-b5a6-d7a8a612f139','shop.depot',1,'{\"method\":\"POST\",\"path\":\"/orders/2/payments\",\"query\":[{\"cents\":\"700\"}],\"headers\":[{\"idempotency-key\":\"\\\"lost\\\"\"},{\"x-till\":\"4\"},{\"content-type\":\"application/json\"}],\"body\":{\"json\":{\"to\":\"O\'Neil \\\\ \\\"李\\\" 🙂\",\"items\":[3,1,2],\"note\":null}},\"idempotent\":true,\"route\":11549668268942925703,\"result\":{\"types\":[\"string\"]}}','{}',NULL,1582941600000,1582941600000,NULL,0,NULL);
/*!40000 ALTER TABLE `doudou_jobs` ENABLE KEYS */;
UNLOCK TABLES;
DROP TABLE IF EXISTS `doudou_keys`;
/*!40101 SET @saved_cs_client     = @@character_set_client */;
/*!40101 SET character_set_client = utf8mb4 */;
CREATE TABLE `doudou_keys` (
  `id` varchar(190) NOT NULL,
  `fingerprint` varchar(190) NOT NULL,
  `answer` longtext NOT NULL,
  `expires_at` bigint(20) NOT NULL,
  PRIMARY KEY (`id`),
  KEY `doudou_keys_expiry` (`expires_at`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
/*!40101 SET character_set_client = @saved_cs_client */;

LOCK TABLES `doudou_keys` WRITE;
/*!40000 ALTER TABLE `doudou_keys` DISABLE KEYS */;
INSERT INTO `doudou_keys` VALUES
('5392c7b09b691bbaef308ddc44a93f88be989f77aae58f4e8dd98b0d155ce270','sEhHIidgpED7BiZzQXPUfP19XtqZ36EHO34yuSEIJ/s','{\"status\":200,\"headers\":[[\"content-type\",\"YXBwbGljYXRpb24vanNvbg==\"]],\"body\":\"IjUwMCDCoiBmb3Igb3JkZXIgMSwgcGFpZCBkdXJpbmcgYHdyaXRlYCI=\",\"undone\":false}',5049734400000),
('c377f61b23a4880c4aef7344b39e21107585751c8bcc2a68d86dbac1799a4988','OemBcioDA3V2Y4bX1w0jAGEdnziQGMTcBoki5XbZU8Q','{\"status\":200,\"headers\":[[\"content-type\",\"YXBwbGljYXRpb24vanNvbg==\"]],\"body\":\"IjcwMCDCoiBmb3Igb3JkZXIgMiwgcGFpZCBkdXJpbmcgYHdyaXRlYCI=\",\"undone\":false}',5049734400000),
('eaff4212f1c4641b6b97dfffeabee7b8','','',1583107200000);
/*!40000 ALTER TABLE `doudou_keys` ENABLE KEYS */;
UNLOCK TABLES;
DROP TABLE IF EXISTS `doudou_schedules`;
/*!40101 SET @saved_cs_client     = @@character_set_client */;
/*!40101 SET character_set_client = utf8mb4 */;
CREATE TABLE `doudou_schedules` (
  `kind` varchar(190) NOT NULL,
  `cron` longtext NOT NULL,
  `zone` longtext NOT NULL,
  `stored_until` bigint(20) NOT NULL,
  PRIMARY KEY (`kind`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
/*!40101 SET character_set_client = @saved_cs_client */;

LOCK TABLES `doudou_schedules` WRITE;
/*!40000 ALTER TABLE `doudou_schedules` DISABLE KEYS */;
INSERT INTO `doudou_schedules` VALUES
('case-stored-work.leap_day','0 3 29 2 *','Europe/Berlin',1582941600000),
('current 8ea64e7f6b279d9b3195a7644eb67216','0 3 29 2 *','Europe/Berlin',1582938000000),
('siblings 8ea64e7f6b279d9b3195a7644eb67216','d170f6a370bf111328a4b0ad540a7586 46cab395b4472c5dd94c9a6564dce105 816d1e1f72786f56ef4de0fb410480e3 88e74118b631e0f38089c8407c18ccfb 8ea64e7f6b279d9b3195a7644eb67216','case-stored-work.leap_day',1582938000000);
/*!40000 ALTER TABLE `doudou_schedules` ENABLE KEYS */;
UNLOCK TABLES;
DROP TABLE IF EXISTS `doudou_steps`;
/*!40101 SET @saved_cs_client     = @@character_set_client */;
/*!40101 SET character_set_client = utf8mb4 */;
CREATE TABLE `doudou_steps` (
  `name` varchar(190) NOT NULL,
  `kind` varchar(16) NOT NULL,
  `state` longtext NOT NULL,
  PRIMARY KEY (`name`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
/*!40101 SET character_set_client = @saved_cs_client */;

LOCK TABLES `doudou_steps` WRITE;
/*!40000 ALTER TABLE `doudou_steps` DISABLE KEYS */;
INSERT INTO `doudou_steps` VALUES
(':a cent more','done','shop'),
(':ten cents more','done','shop'),
('doudou_link_000001','link','{\"number\":1,\"table\":\"book\",\"target\":\"cents\",\"purpose\":{\"rename\":{\"from\":\"price\"}},\"stage\":\"open\",\"has_trigger\":true}'),
('doudou_link_000002','link','{\"number\":2,\"table\":\"book\",\"target\":\"letters\",\"purpose\":{\"fill\":{\"inputs\":[\"title\"],\"is_new\":true,\"hash\":2029380886}},\"stage\":\"open\",\"has_trigger\":true}');
/*!40000 ALTER TABLE `doudou_steps` ENABLE KEYS */;
UNLOCK TABLES;
DROP TABLE IF EXISTS `doudou_turns`;
/*!40101 SET @saved_cs_client     = @@character_set_client */;
/*!40101 SET character_set_client = utf8mb4 */;
CREATE TABLE `doudou_turns` (
  `id` varchar(190) NOT NULL,
  `kind` varchar(190) NOT NULL,
  `line` varchar(190) NOT NULL,
  `job` varchar(190) NOT NULL,
  `format` int(11) NOT NULL,
  `state` int(11) NOT NULL,
  `place` bigint(20) NOT NULL AUTO_INCREMENT,
  PRIMARY KEY (`id`),
  KEY `place` (`place`),
  KEY `doudou_turns_line` (`line`,`place`),
  KEY `doudou_turns_state` (`state`,`kind`,`line`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
/*!40101 SET character_set_client = @saved_cs_client */;

LOCK TABLES `doudou_turns` WRITE;
/*!40000 ALTER TABLE `doudou_turns` DISABLE KEYS */;
/*!40000 ALTER TABLE `doudou_turns` ENABLE KEYS */;
UNLOCK TABLES;
DROP TABLE IF EXISTS `doudou_versions`;
/*!40101 SET @saved_cs_client     = @@character_set_client */;
/*!40101 SET character_set_client = utf8mb4 */;
CREATE TABLE `doudou_versions` (
  `id` varchar(16) NOT NULL,
  `number` bigint(20) NOT NULL,
  `service` longtext NOT NULL,
  `name` longtext NOT NULL,
  `has_started` int(11) NOT NULL,
  `seen_at` bigint(20) NOT NULL,
  `needed_until` bigint(20) NOT NULL,
  `definition` longtext NOT NULL,
  PRIMARY KEY (`id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
/*!40101 SET character_set_client = @saved_cs_client */;

LOCK TABLES `doudou_versions` WRITE;
/*!40000 ALTER TABLE `doudou_versions` DISABLE KEYS */;
INSERT INTO `doudou_versions` VALUES
('14289a44243ae75e',1,'shop','1.0.0',1,1799523047858,4800000000000,'[{\"name\":\"book\",\"columns\":[{\"name\":\"id\",\"holds\":{\"integer\":[0,18446744073709551615]},\"inserts\":\"may_omit\",\"is_nullable\":false,\"reads_zero\":true},{\"name\":\"title\",\"holds\":{\"text\":255},\"inserts\":\"set\",\"is_nullable\":false,\"reads_zero\":true},{\"name\":\"price\",\"holds\":{\"integer\":[0,4294967295]},\"inserts\":\"set\",\"is_nullable\":false,\"reads_zero\":true}],\"rules\":[\"primary key (id)\"],\"details\":247911287,\"meanings\":{},\"unsettled\":[]}]'),
('d7b9d78a36895a4a',2,'shop','2.0.0',1,1799523048295,4800000000000,'[{\"name\":\"book\",\"columns\":[{\"name\":\"id\",\"holds\":{\"integer\":[0,18446744073709551615]},\"inserts\":\"may_omit\",\"is_nullable\":false,\"reads_zero\":true},{\"name\":\"title\",\"holds\":{\"text\":255},\"inserts\":\"set\",\"is_nullable\":false,\"reads_zero\":true},{\"name\":\"cents\",\"renamed_from\":\"price\",\"holds\":{\"integer\":[0,4294967295]},\"inserts\":\"set\",\"is_nullable\":false,\"reads_zero\":true},{\"name\":\"letters\",\"holds\":{\"integer\":[0,4294967295]},\"inserts\":\"set\",\"is_nullable\":false,\"reads_zero\":true}],\"rules\":[\"primary key (id)\"],\"details\":289527576,\"meanings\":{},\"fills\":{\"letters\":\"length(title)\"},\"unsettled\":[\"cents\",\"letters\"]},{\"name\":\"sale\",\"columns\":[{\"name\":\"id\",\"holds\":{\"integer\":[0,4294967295]},\"inserts\":\"may_omit\",\"is_nullable\":false,\"reads_zero\":true},{\"name\":\"book_id\",\"holds\":{\"integer\":[0,18446744073709551615]},\"inserts\":\"set\",\"is_nullable\":false,\"reads_zero\":true},{\"name\":\"token\",\"holds\":{\"other\":\"binary(16)\"},\"inserts\":\"set\",\"is_nullable\":false,\"reads_zero\":false},{\"name\":\"stage\",\"holds\":{\"labels\":[\"Draft\",\"OnItsWay\",\"Paid\"]},\"inserts\":\"set\",\"is_nullable\":false,\"reads_zero\":true},{\"name\":\"gift\",\"holds\":{\"integer\":[-128,127]},\"inserts\":\"may_omit\",\"is_nullable\":false,\"reads_zero\":true},{\"name\":\"small\",\"holds\":{\"integer\":[-128,127]},\"inserts\":\"set\",\"is_nullable\":false,\"reads_zero\":true},{\"name\":\"large\",\"holds\":{\"integer\":[-9223372036854775808,9223372036854775807]},\"inserts\":\"set\",\"is_nullable\":false,\"reads_zero\":true},{\"name\":\"ratio\",\"holds\":{\"sized\":[\"float\",24]},\"inserts\":\"set\",\"is_nullable\":false,\"reads_zero\":true},{\"name\":\"weight\",\"holds\":{\"sized\":[\"float\",53]},\"inserts\":\"set\",\"is_nullable\":false,\"reads_zero\":true},{\"name\":\"total\",\"holds\":{\"decimal\":[9,3]},\"inserts\":\"set\",\"is_nullable\":false,\"reads_zero\":true},{\"name\":\"fee\",\"holds\":{\"decimal\":[14,4]},\"inserts\":\"set\",\"is_nullable\":false,\"reads_zero\":true},{\"name\":\"grade\",\"holds\":{\"text\":1},\"inserts\":\"set\",\"is_nullable\":false,\"reads_zero\":false},{\"name\":\"buyer\",\"holds\":{\"text\":255},\"inserts\":\"set\",\"is_nullable\":false,\"reads_zero\":true},{\"name\":\"note\",\"holds\":{\"text\":65535},\"inserts\":\"set\",\"is_nullable\":true,\"reads_zero\":true},{\"name\":\"scan\",\"holds\":{\"sized\":[\"bytes\",65535]},\"inserts\":\"set\",\"is_nullable\":false,\"reads_zero\":true},{\"name\":\"address\",\"holds\":{\"text\":45},\"inserts\":\"set\",\"is_nullable\":false,\"reads_zero\":false},{\"name\":\"born\",\"holds\":{\"other\":\"date\"},\"inserts\":\"set\",\"is_nullable\":true,\"reads_zero\":false},{\"name\":\"opens\",\"holds\":{\"sized\":[\"time\",6]},\"inserts\":\"set\",\"is_nullable\":false,\"reads_zero\":false},{\"name\":\"took\",\"holds\":{\"sized\":[\"time\",6]},\"inserts\":\"set\",\"is_nullable\":false,\"reads_zero\":false},{\"name\":\"made_at\",\"holds\":{\"sized\":[\"datetime\",6]},\"inserts\":\"set\",\"is_nullable\":false,\"reads_zero\":false},{\"name\":\"paid_at\",\"holds\":{\"sized\":[\"datetime\",6]},\"inserts\":\"set\",\"is_nullable\":true,\"reads_zero\":false},{\"name\":\"tags\",\"holds\":{\"other\":\"json\"},\"inserts\":\"set\",\"is_nullable\":false,\"reads_zero\":false},{\"name\":\"marks\",\"holds\":{\"other\":\"json\"},\"inserts\":\"set\",\"is_nullable\":false,\"reads_zero\":false},{\"name\":\"extra\",\"holds\":{\"other\":\"json\"},\"inserts\":\"set\",\"is_nullable\":false,\"reads_zero\":false},{\"name\":\"deleted_at\",\"holds\":{\"sized\":[\"datetime\",6]},\"inserts\":\"set\",\"is_nullable\":true,\"reads_zero\":false}],\"rules\":[\"primary key (id)\",\"unique index (token)\",\"index (stage)\",\"foreign key (book_id) to book\",\"check (total >= 0)\"],\"details\":2286711941,\"meanings\":{\"Default gift\":\"true\",\"foreign key (book_id) to book\":\"(Some(Cascade), 0, None, false, Never, false)\"},\"unsettled\":[]}]');
/*!40000 ALTER TABLE `doudou_versions` ENABLE KEYS */;
UNLOCK TABLES;
DROP TABLE IF EXISTS `sale`;
/*!40101 SET @saved_cs_client     = @@character_set_client */;
/*!40101 SET character_set_client = utf8mb4 */;
CREATE TABLE `sale` (
  `id` int(10) unsigned NOT NULL AUTO_INCREMENT,
  `book_id` bigint(20) unsigned NOT NULL,
  `token` binary(16) NOT NULL,
  `stage` enum('Draft','OnItsWay','Paid') NOT NULL,
  `gift` tinyint(1) NOT NULL DEFAULT 1,
  `small` tinyint(4) NOT NULL,
  `large` bigint(20) NOT NULL,
  `ratio` float NOT NULL,
  `weight` double NOT NULL,
  `total` decimal(12,3) NOT NULL CHECK (`total` >= 0),
  `fee` decimal(18,4) NOT NULL,
  `grade` char(1) NOT NULL,
  `buyer` varchar(255) NOT NULL,
  `note` text DEFAULT NULL,
  `scan` blob NOT NULL,
  `address` varchar(45) NOT NULL,
  `born` date DEFAULT NULL,
  `opens` time(6) NOT NULL,
  `took` time(6) NOT NULL,
  `made_at` datetime(6) NOT NULL,
  `paid_at` datetime(6) DEFAULT NULL,
  `tags` longtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL CHECK (json_valid(`tags`)),
  `marks` longtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL CHECK (json_valid(`marks`)),
  `extra` longtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL CHECK (json_valid(`extra`)),
  `deleted_at` datetime(6) DEFAULT NULL,
  PRIMARY KEY (`id`),
  UNIQUE KEY `token_idx` (`token`),
  KEY `stage_idx` (`stage`),
  KEY `fk_book_id_book_id` (`book_id`),
  CONSTRAINT `fk_book_id_book_id` FOREIGN KEY (`book_id`) REFERENCES `book` (`id`) ON DELETE CASCADE
) ENGINE=InnoDB AUTO_INCREMENT=4 DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_unicode_520_ci COMMENT='Most types of columns.';
/*!40101 SET character_set_client = @saved_cs_client */;

LOCK TABLES `sale` WRITE;
/*!40000 ALTER TABLE `sale` DISABLE KEYS */;
INSERT INTO `sale` VALUES
(1,2,0x00000010000000000000000000000ABC,'Paid',1,-128,-9223372036854775807,0.25,0.1,100.500,12345678.0625,'é','O\'Neil \\ \"李\" 🙂',NULL,0x00FF27,'192.0.2.1','1815-12-10','09:15:00.500000','-25:00:00.000001','2020-03-29 02:30:00.000123','2099-12-31 23:59:59.999999','[\"a,b\",\"\",\"NULL\",\"{\\\"é\\\"}\"]','[-1,null]','{\"n\":1,\"tags\":[\"a\",null,0.5]}',NULL),
(2,1,0x00000020000000000000000000000ABC,'OnItsWay',0,-128,-9223372036854775806,0.25,0.2,9.999,12345678.0625,'é','O\'Neil \\ \"李\" 🙂','two\nlines',0x00FF27,'2001:db8::1',NULL,'09:15:00.500000','-25:00:00.000001','2020-03-29 02:30:00.000123',NULL,'[\"a,b\",\"\",\"NULL\",\"{\\\"é\\\"}\"]','[-1,null]','{\"n\":1,\"tags\":[\"a\",null,0.5]}',NULL),
(3,2,0x00000030000000000000000000000ABC,'Draft',1,-128,-9223372036854775805,0.25,0.30000000000000004,0.001,12345678.0625,'é','O\'Neil \\ \"李\" 🙂',NULL,0x00FF27,'2001:db8::1',NULL,'09:15:00.500000','-25:00:00.000001','2020-03-29 02:30:00.000123',NULL,'[]','[-1,null]','{\"n\":1,\"tags\":[\"a\",null,0.5]}','2020-02-01 10:00:00.000000');
/*!40000 ALTER TABLE `sale` ENABLE KEYS */;
UNLOCK TABLES;
/*!40103 SET TIME_ZONE=@OLD_TIME_ZONE */;

/*!40101 SET SQL_MODE=@OLD_SQL_MODE */;
/*!40014 SET FOREIGN_KEY_CHECKS=@OLD_FOREIGN_KEY_CHECKS */;
/*!40014 SET UNIQUE_CHECKS=@OLD_UNIQUE_CHECKS */;
/*!40101 SET CHARACTER_SET_CLIENT=@OLD_CHARACTER_SET_CLIENT */;
/*!40101 SET CHARACTER_SET_RESULTS=@OLD_CHARACTER_SET_RESULTS */;
/*!40101 SET COLLATION_CONNECTION=@OLD_COLLATION_CONNECTION */;
/*!40111 SET SQL_NOTES=@OLD_SQL_NOTES */;

