
/*!40101 SET @OLD_CHARACTER_SET_CLIENT=@@CHARACTER_SET_CLIENT */;
/*!40101 SET @OLD_CHARACTER_SET_RESULTS=@@CHARACTER_SET_RESULTS */;
/*!40101 SET @OLD_COLLATION_CONNECTION=@@COLLATION_CONNECTION */;
/*!50503 SET NAMES utf8mb4 */;
/*!40103 SET @OLD_TIME_ZONE=@@TIME_ZONE */;
/*!40103 SET TIME_ZONE='+00:00' */;
/*!40014 SET @OLD_UNIQUE_CHECKS=@@UNIQUE_CHECKS, UNIQUE_CHECKS=0 */;
/*!40014 SET @OLD_FOREIGN_KEY_CHECKS=@@FOREIGN_KEY_CHECKS, FOREIGN_KEY_CHECKS=0 */;
/*!40101 SET @OLD_SQL_MODE=@@SQL_MODE, SQL_MODE='NO_AUTO_VALUE_ON_ZERO' */;
/*!40111 SET @OLD_SQL_NOTES=@@SQL_NOTES, SQL_NOTES=0 */;
DROP TABLE IF EXISTS `account`;
/*!40101 SET @saved_cs_client     = @@character_set_client */;
/*!50503 SET character_set_client = utf8mb4 */;
CREATE TABLE `account` (
  `id` bigint unsigned NOT NULL AUTO_INCREMENT,
  `name` varchar(255) NOT NULL,
  `password_hash` varchar(255) NOT NULL,
  PRIMARY KEY (`id`),
  UNIQUE KEY `name_idx` (`name`)
) ENGINE=InnoDB AUTO_INCREMENT=2 DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_0900_ai_ci;
/*!40101 SET character_set_client = @saved_cs_client */;

LOCK TABLES `account` WRITE;
/*!40000 ALTER TABLE `account` DISABLE KEYS */;
INSERT INTO `account` VALUES (1,'ada','$argon2id$v=19$m=19456,t=2,p=1$3tbXIVPS9man354p/64YBA$4LEhHYEyb2D4dPElFdjNNSEpiBPNWLYn5t3i3XGbKTs');
/*!40000 ALTER TABLE `account` ENABLE KEYS */;
UNLOCK TABLES;
DROP TABLE IF EXISTS `doudou_events`;
/*!40101 SET @saved_cs_client     = @@character_set_client */;
/*!50503 SET character_set_client = utf8mb4 */;
CREATE TABLE `doudou_events` (
  `id` bigint NOT NULL AUTO_INCREMENT,
  `topic` varchar(190) COLLATE utf8mb4_bin NOT NULL,
  `place` bigint DEFAULT NULL,
  `mark` bigint NOT NULL,
  `line` varchar(190) COLLATE utf8mb4_bin NOT NULL,
  `payload` longtext COLLATE utf8mb4_bin NOT NULL,
  `context` longtext COLLATE utf8mb4_bin NOT NULL,
  `placed_at` bigint DEFAULT NULL,
  `expires_at` bigint DEFAULT NULL,
  PRIMARY KEY (`id`),
  UNIQUE KEY `doudou_events_place` (`topic`,`place`),
  KEY `doudou_events_new` (`topic`,`place`,`id`),
  KEY `doudou_events_line` (`line`,`place`)
) ENGINE=InnoDB AUTO_INCREMENT=7 DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
/*!40101 SET character_set_client = @saved_cs_client */;

LOCK TABLES `doudou_events` WRITE;
/*!40000 ALTER TABLE `doudou_events` DISABLE KEYS */;
INSERT INTO `doudou_events` VALUES (1,'desk.changes',1,60391181350703,'cb78c19f5b55f4b60e14f1c21d4d8fd5','{\"org\":1,\"text\":\"a1\"}','{\"key\":\"tenant \\\"1\\\": Kunde \\u00e9/7\",\"tenant\":\"1\"}',1580515200000,7887715200000),(2,'desk.changes',2,256220647364745,'41a0075f770c6e2cb22c6eca9ed23711','{\"org\":2,\"text\":\"b1\"}','{\"key\":\"tenant \\\"2\\\": Kunde \\u00e9/7\",\"tenant\":\"2\"}',1580515200000,7887715200000),(3,'desk.changes',3,65795399455972,'cb78c19f5b55f4b60e14f1c21d4d8fd5','{\"org\":1,\"text\":\"a2\"}','{\"key\":\"tenant \\\"1\\\": Kunde \\u00e9/7\",\"tenant\":\"1\"}',1580515200000,7887715200000),(4,'desk.changes',4,171485577585241,'41a0075f770c6e2cb22c6eca9ed23711','{\"org\":2,\"text\":\"b2\"}','{\"key\":\"tenant \\\"2\\\": Kunde \\u00e9/7\",\"tenant\":\"2\"}',1580515200000,7887715200000),(5,'desk.changes',5,128878977627621,'cb78c19f5b55f4b60e14f1c21d4d8fd5','{\"org\":1,\"text\":\"a3\"}','{\"key\":\"tenant \\\"1\\\": Kunde \\u00e9/7\",\"tenant\":\"1\"}',1580515200000,7887715200000),(6,'desk.changes',6,272776650574015,'41a0075f770c6e2cb22c6eca9ed23711','{\"org\":2,\"text\":\"b3\"}','{\"key\":\"tenant \\\"2\\\": Kunde \\u00e9/7\",\"tenant\":\"2\"}',1580515200000,7887715200000);
/*!40000 ALTER TABLE `doudou_events` ENABLE KEYS */;
UNLOCK TABLES;
DROP TABLE IF EXISTS `doudou_history`;
/*!40101 SET @saved_cs_client     = @@character_set_client */;
/*!50503 SET character_set_client = utf8mb4 */;
CREATE TABLE `doudou_history` (
  `id` bigint NOT NULL,
  `started_at` bigint NOT NULL,
  `account` longtext COLLATE utf8mb4_bin NOT NULL,
  `caller` longtext COLLATE utf8mb4_bin NOT NULL,
  `statements` longtext COLLATE utf8mb4_bin NOT NULL,
  `outcome` longtext COLLATE utf8mb4_bin NOT NULL,
  PRIMARY KEY (`id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
/*!40101 SET character_set_client = @saved_cs_client */;

LOCK TABLES `doudou_history` WRITE;
/*!40000 ALTER TABLE `doudou_history` DISABLE KEYS */;
INSERT INTO `doudou_history` VALUES (1799523878148886006,1799523878149,'dd@localhost','desk 1.0.0 (eb1932)','CREATE TABLE `ticket` (\n  `id` bigint unsigned NOT NULL AUTO_INCREMENT,\n  `org_id` bigint unsigned NOT NULL,\n  `number` int unsigned NOT NULL,\n  `subject` varchar(255) NOT NULL,\n  `body` text NOT NULL,\n  PRIMARY KEY (`id`),\n  UNIQUE KEY `org_id_number_idx` (`org_id`,`number`),\n  FULLTEXT KEY `words` (`subject`,`body`),\n  UNIQUE KEY `org_id_id_idx` (`org_id`,`id`)\n);\nCREATE TABLE `note` (\n  `id` bigint unsigned NOT NULL AUTO_INCREMENT,\n  `org_id` bigint unsigned NOT NULL,\n  `ticket_id` bigint unsigned NOT NULL,\n  `text` varchar(255) NOT NULL,\n  PRIMARY KEY (`id`),\n  KEY `org_id_idx` (`org_id`),\n  CONSTRAINT `fk_ticket_id_ticket_id` FOREIGN KEY (`ticket_id`) REFERENCES `ticket` (`id`),\n  CONSTRAINT `fk_org_id_ticket_id_ticket_org_id_id` FOREIGN KEY (`org_id`, `ticket_id`) REFERENCES `ticket` (`org_id`, `id`)\n) COMMENT=\'The subscription adds one for each event.\';\nCREATE TABLE `account` (\n  `id` bigint unsigned NOT NULL AUTO_INCREMENT,\n  `name` varchar(255) NOT NULL,\n  `password_hash` varchar(255) NOT NULL,\n  PRIMARY KEY (`id`),\n  UNIQUE KEY `name_idx` (`name`)\n)','done');
/*!40000 ALTER TABLE `doudou_history` ENABLE KEYS */;
UNLOCK TABLES;
DROP TABLE IF EXISTS `doudou_jobs`;
/*!40101 SET @saved_cs_client     = @@character_set_client */;
/*!50503 SET character_set_client = utf8mb4 */;
CREATE TABLE `doudou_jobs` (
  `id` varchar(190) COLLATE utf8mb4_bin NOT NULL,
  `kind` varchar(190) COLLATE utf8mb4_bin NOT NULL,
  `format` int NOT NULL,
  `payload` longtext COLLATE utf8mb4_bin NOT NULL,
  `context` longtext COLLATE utf8mb4_bin NOT NULL,
  `unique_key` varbinary(760) DEFAULT NULL,
  `created_at` bigint NOT NULL,
  `due_at` bigint DEFAULT NULL,
  `lease` bigint DEFAULT NULL,
  `attempts` int NOT NULL,
  `errors` longtext COLLATE utf8mb4_bin,
  PRIMARY KEY (`id`),
  UNIQUE KEY `doudou_jobs_key` (`unique_key`,`kind`),
  KEY `doudou_jobs_due` (`kind`,`format`,`due_at`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
/*!40101 SET character_set_client = @saved_cs_client */;

LOCK TABLES `doudou_jobs` WRITE;
/*!40000 ALTER TABLE `doudou_jobs` DISABLE KEYS */;
INSERT INTO `doudou_jobs` VALUES ('01a2fbfb-46a7-7000-b33d-6ca4fd6a4544','case-stored-events.step',1,'{\"number\":1,\"org\":1}','{\"key\":\"tenant \\\"1\\\": Kunde \\u00e9/7\",\"tenant\":\"1\",\"failures\":1}',NULL,1580515200000,1580515200934,NULL,1,'[{\"attempt\":1,\"at\":1580515200000,\"error\":\"not today\"}]'),('01a2fbfb-488b-7000-be49-0be890814588','case-stored-events.record',12,'{\"change\":{\"org\":1,\"text\":\"a2\"}}','{\"key\":\"tenant \\\"1\\\": Kunde \\u00e9/7\",\"tenant\":\"1\"}',NULL,1580515200000,1580515200000,NULL,0,NULL),('01a2fbfb-488b-7001-8224-0a39646e685a','case-stored-events.record',12,'{\"change\":{\"org\":2,\"text\":\"b2\"}}','{\"key\":\"tenant \\\"2\\\": Kunde \\u00e9/7\",\"tenant\":\"2\"}',NULL,1580515200000,1580515200000,NULL,0,NULL),('01a2fbfb-48f8-7000-81ab-e44f6ddfc39e','case-stored-events.step',12,'{\"number\":1,\"org\":2}','{\"key\":\"tenant \\\"2\\\": Kunde \\u00e9/7\",\"tenant\":\"2\"}',NULL,1580515200000,1580515200000,NULL,0,NULL),('01a2fbfb-48fd-7000-92b1-89827f28292f','case-stored-events.step',12,'{\"number\":2,\"org\":1}','{\"key\":\"tenant \\\"1\\\": Kunde \\u00e9/7\",\"tenant\":\"1\"}',NULL,1580515200000,1580515200000,NULL,0,NULL),('01a2fbfb-4905-7000-8c9a-fed91f80d65e','case-stored-events.step',12,'{\"number\":2,\"org\":2}','{\"key\":\"tenant \\\"2\\\": Kunde \\u00e9/7\",\"tenant\":\"2\"}',NULL,1580515200000,1580515200000,NULL,0,NULL),('01a2fbfb-490d-7000-a17a-23c9b476ef4e','case-stored-events.step',12,'{\"number\":3,\"org\":1}','{\"key\":\"tenant \\\"1\\\": Kunde \\u00e9/7\",\"tenant\":\"1\"}',NULL,1580515200000,1580515200000,NULL,0,NULL),('01a2fbfb-4913-7000-bd21-b76e89d53d77','case-stored-events.step',12,'{\"number\":3,\"org\":2}','{\"key\":\"tenant \\\"2\\\": Kunde \\u00e9/7\",\"tenant\":\"2\"}',NULL,1580515200000,1580515200000,NULL,0,NULL),('01a2fbfb-4918-7000-9792-4f6f6eb6273d','case-stored-events.rank',11,'{\"text\":\"low\"}','{\"tenant\":\"1\",\"priority\":\"low\"}',NULL,1580515200000,1580515200000,NULL,0,NULL),('01a2fbfb-491a-7000-9565-7bd2aaaa8755','case-stored-events.rank',1,'{\"text\":\"normal\"}','{\"tenant\":\"1\"}',NULL,1580515200000,1580515200000,NULL,0,NULL),('01a2fbfb-491c-7000-9be5-762bfed29cc9','case-stored-events.rank',10,'{\"text\":\"high\"}','{\"tenant\":\"1\",\"priority\":\"high\"}',NULL,1580515200000,1580515200000,NULL,0,NULL),('01a2fbfb-491f-7000-9103-92957f0a4e39','case-stored-events.remind',1,'{\"text\":\"unique\"}','{\"unique\":\"tenant \\\"1\\\": Kunde \\u00e9/7\",\"tenant\":\"1\"}',0x74656E616E74202231223A204B756E646520C3A92F37,1580515200000,4765132800000,NULL,0,NULL),('01a2fbfb-4934-7000-b4a4-4aec8f5b76fd','case-stored-events.remind',1,'{\"text\":\"cancelled\"}','{\"tenant\":\"1\"}',NULL,1580515200000,1580515200000,NULL,0,NULL),('schedule-036af3e0a79a3cf883e237aab4d93c20','case-stored-events.report',14,'{\"org\":2}','{\"key\":\"tenant \\\"2\\\": Kunde \\u00e9/7\",\"tenant\":\"2\",\"schedule\":{\"name\":\"tenant \\\"2\\\": Kunde \\u00e9/7\",\"rule\":{\"cron\":\"0 12 29 2 *\",\"zone\":\"UTC\"},\"missed\":\"all\",\"stored_until\":1580515200000,\"latest\":null}}',NULL,1580515200000,1582977600000,NULL,0,NULL),('schedule-3730a259e48f768376c132cdca72b576','case-stored-events.report',14,'{\"org\":1}','{\"key\":\"tenant \\\"1\\\": Kunde \\u00e9/7\",\"tenant\":\"1\",\"schedule\":{\"name\":\"tenant \\\"1\\\": Kunde \\u00e9/7\",\"rule\":{\"cron\":\"0 12 29 2 *\",\"zone\":\"Asia/Tokyo\"},\"missed\":\"all\",\"stored_until\":1580515200000,\"latest\":null}}',NULL,1580515200000,1582945200000,NULL,0,NULL);
/*!40000 ALTER TABLE `doudou_jobs` ENABLE KEYS */;
UNLOCK TABLES;
DROP TABLE IF EXISTS `doudou_keys`;
/*!40101 SET @saved_cs_client     = @@character_set_client */;
/*!50503 SET character_set_client = utf8mb4 */;
CREATE TABLE `doudou_keys` (
  `id` varchar(190) COLLATE utf8mb4_bin NOT NULL,
  `fingerprint` varchar(190) COLLATE utf8mb4_bin NOT NULL,
  `answer` longtext COLLATE utf8mb4_bin NOT NULL,
  `expires_at` bigint NOT NULL,
  PRIMARY KEY (`id`),
  KEY `doudou_keys_expiry` (`expires_at`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
/*!40101 SET character_set_client = @saved_cs_client */;

LOCK TABLES `doudou_keys` WRITE;
/*!40000 ALTER TABLE `doudou_keys` DISABLE KEYS */;
INSERT INTO `doudou_keys` VALUES ('32955d8e80857af551a85bc1e50f0690','','',1580688000000);
/*!40000 ALTER TABLE `doudou_keys` ENABLE KEYS */;
UNLOCK TABLES;
DROP TABLE IF EXISTS `doudou_logins`;
/*!40101 SET @saved_cs_client     = @@character_set_client */;
/*!50503 SET character_set_client = utf8mb4 */;
CREATE TABLE `doudou_logins` (
  `id` varchar(190) COLLATE utf8mb4_bin NOT NULL,
  `kind` varchar(190) COLLATE utf8mb4_bin NOT NULL,
  `holder` varchar(190) COLLATE utf8mb4_bin DEFAULT NULL,
  `parent` varchar(190) COLLATE utf8mb4_bin DEFAULT NULL,
  `account` longtext COLLATE utf8mb4_bin,
  `detail` longtext COLLATE utf8mb4_bin,
  `created_at` bigint NOT NULL,
  `expires_at` bigint NOT NULL,
  PRIMARY KEY (`id`),
  KEY `doudou_logins_holder` (`holder`,`kind`),
  KEY `doudou_logins_expiry` (`expires_at`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
/*!40101 SET character_set_client = @saved_cs_client */;

LOCK TABLES `doudou_logins` WRITE;
/*!40000 ALTER TABLE `doudou_logins` DISABLE KEYS */;
INSERT INTO `doudou_logins` VALUES ('0db9e11eb87fadce9710bca655702cb6d066f31ff86310359dbf6907b1c5e1e2','api-key','30a97635c511b52d08a017c0aa702087d8f9c5b41a9818c83d4a85ed1094a507','','1','{\"name\":\"script\",\"scopes\":[\"read\"]}',1580515200000,7887715200000),('1a9d52adbe3d0ce38699784008ced79d7a9876042069667c36f5fa57ec4f6d91','single-use','30a97635c511b52d08a017c0aa702087d8f9c5b41a9818c83d4a85ed1094a507','','1','d517e9fbfa1442fe890f44965767b32525b2c437e681b072164552869bfe3a6e',1580515200000,7887715200000),('357117e28670a73d9be987c535a76ec9eb791c00afdc69d20d07c50c8fa620a7','api-key','30a97635c511b52d08a017c0aa702087d8f9c5b41a9818c83d4a85ed1094a507','','1','{\"name\":\"other\",\"scopes\":[\"write\"]}',1580515200000,7887715200000),('36e73821901f4cf01742528afe06e27adee6b60ade2fbbe1cc2076693826b5f6','session','30a97635c511b52d08a017c0aa702087d8f9c5b41a9818c83d4a85ed1094a507','','1','2d289d11c067f6c8fc449115818db8ad9e9dbe5ef1955351f753819d70ec1d92',1580515200000,6980515200000),('51c6d79fd0a8b52d0ad9c97760de64dffa292a3185899a8cfd3dac4f1e6efb08','access','30a97635c511b52d08a017c0aa702087d8f9c5b41a9818c83d4a85ed1094a507','36e73821901f4cf01742528afe06e27adee6b60ade2fbbe1cc2076693826b5f6','1','993feacef53e6424e1f5c95ef246d79ab704dcf0200be1bc8edc35ee5cda8a8f',1580515200000,5180515200000),('6435641c8dfb3636480d9d18d6599c4d12fa9979819e443146d8d917c391bdad','known','','','','',1580515200000,1588291200000),('78477fc064a0a065467b88bb986551d1763058a1090e663811c21f23af4151c8','access','30a97635c511b52d08a017c0aa702087d8f9c5b41a9818c83d4a85ed1094a507','e017f3c1249073c54bf4a1eaf13a0c441d100b77715be7ce14a1c0078685ce79','1','993feacef53e6424e1f5c95ef246d79ab704dcf0200be1bc8edc35ee5cda8a8f',1580515200000,5180515200000),('ccc2b9d55ef82384d009a64d42f3e7df441f17e4d6a426fcb3972ee5498fe6e4','access','30a97635c511b52d08a017c0aa702087d8f9c5b41a9818c83d4a85ed1094a507','36e73821901f4cf01742528afe06e27adee6b60ade2fbbe1cc2076693826b5f6','1','993feacef53e6424e1f5c95ef246d79ab704dcf0200be1bc8edc35ee5cda8a8f',1580515200000,5180515200000);
/*!40000 ALTER TABLE `doudou_logins` ENABLE KEYS */;
UNLOCK TABLES;
DROP TABLE IF EXISTS `doudou_schedules`;
/*!40101 SET @saved_cs_client     = @@character_set_client */;
/*!50503 SET character_set_client = utf8mb4 */;
CREATE TABLE `doudou_schedules` (
  `kind` varchar(190) COLLATE utf8mb4_bin NOT NULL,
  `cron` longtext COLLATE utf8mb4_bin NOT NULL,
  `zone` longtext COLLATE utf8mb4_bin NOT NULL,
  `stored_until` bigint NOT NULL,
  PRIMARY KEY (`kind`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
/*!40101 SET character_set_client = @saved_cs_client */;

LOCK TABLES `doudou_schedules` WRITE;
/*!40000 ALTER TABLE `doudou_schedules` DISABLE KEYS */;
/*!40000 ALTER TABLE `doudou_schedules` ENABLE KEYS */;
UNLOCK TABLES;
DROP TABLE IF EXISTS `doudou_steps`;
/*!40101 SET @saved_cs_client     = @@character_set_client */;
/*!50503 SET character_set_client = utf8mb4 */;
CREATE TABLE `doudou_steps` (
  `name` varchar(190) COLLATE utf8mb4_bin NOT NULL,
  `kind` varchar(16) COLLATE utf8mb4_bin NOT NULL,
  `state` longtext COLLATE utf8mb4_bin NOT NULL,
  PRIMARY KEY (`name`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
/*!40101 SET character_set_client = @saved_cs_client */;

LOCK TABLES `doudou_steps` WRITE;
/*!40000 ALTER TABLE `doudou_steps` DISABLE KEYS */;
/*!40000 ALTER TABLE `doudou_steps` ENABLE KEYS */;
UNLOCK TABLES;
DROP TABLE IF EXISTS `doudou_subscriptions`;
/*!40101 SET @saved_cs_client     = @@character_set_client */;
/*!50503 SET character_set_client = utf8mb4 */;
CREATE TABLE `doudou_subscriptions` (
  `id` varchar(190) COLLATE utf8mb4_bin NOT NULL,
  `last_event` varchar(190) COLLATE utf8mb4_bin NOT NULL,
  `complete_at` bigint NOT NULL,
  `holder` bigint NOT NULL,
  `held_until` bigint NOT NULL,
  `is_gone` int NOT NULL,
  `problem` longtext COLLATE utf8mb4_bin,
  PRIMARY KEY (`id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
/*!40101 SET character_set_client = @saved_cs_client */;

LOCK TABLES `doudou_subscriptions` WRITE;
/*!40000 ALTER TABLE `doudou_subscriptions` DISABLE KEYS */;
INSERT INTO `doudou_subscriptions` VALUES ('desk.notes','4-9bf718efa259',1580515200000,8982015398133917988,0,0,NULL);
/*!40000 ALTER TABLE `doudou_subscriptions` ENABLE KEYS */;
UNLOCK TABLES;
DROP TABLE IF EXISTS `doudou_turns`;
/*!40101 SET @saved_cs_client     = @@character_set_client */;
/*!50503 SET character_set_client = utf8mb4 */;
CREATE TABLE `doudou_turns` (
  `id` varchar(190) COLLATE utf8mb4_bin NOT NULL,
  `kind` varchar(190) COLLATE utf8mb4_bin NOT NULL,
  `line` varchar(190) COLLATE utf8mb4_bin NOT NULL,
  `job` varchar(190) COLLATE utf8mb4_bin NOT NULL,
  `format` int NOT NULL,
  `state` int NOT NULL,
  `place` bigint NOT NULL AUTO_INCREMENT,
  PRIMARY KEY (`id`),
  KEY `place` (`place`),
  KEY `doudou_turns_line` (`line`,`place`),
  KEY `doudou_turns_state` (`state`,`kind`,`line`)
) ENGINE=InnoDB AUTO_INCREMENT=11 DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
/*!40101 SET character_set_client = @saved_cs_client */;

LOCK TABLES `doudou_turns` WRITE;
/*!40000 ALTER TABLE `doudou_turns` DISABLE KEYS */;
INSERT INTO `doudou_turns` VALUES ('01a2fbfb-488f-7000-b2fd-27cb8a0f76c9','case-stored-events.record','b7c03c20487bf6a06e7c70d08a4c7a5f','01a2fbfb-488b-7000-be49-0be890814588',1,1,4),('01a2fbfb-488f-7001-8967-d0da49f48300','case-stored-events.record','b2c3342bbd966a89d3ba64a6fb7b8c8c','01a2fbfb-488b-7001-8224-0a39646e685a',1,1,5),('01a2fbfb-48fa-7000-a91b-b6f79d2d47df','case-stored-events.step','086341268bf77242e7d09350976c2741','01a2fbfb-48f8-7000-81ab-e44f6ddfc39e',1,1,6),('01a2fbfb-4900-7000-bf1f-778704cb0621','case-stored-events.step','1b2de10f8c1ef5374636c2178237e31f','01a2fbfb-48fd-7000-92b1-89827f28292f',1,1,7),('01a2fbfb-490b-7000-8754-de65023d81a6','case-stored-events.step','086341268bf77242e7d09350976c2741','01a2fbfb-4905-7000-8c9a-fed91f80d65e',1,1,8),('01a2fbfb-490f-7000-8bb2-cffa0648b2c7','case-stored-events.step','1b2de10f8c1ef5374636c2178237e31f','01a2fbfb-490d-7000-a17a-23c9b476ef4e',1,1,9),('01a2fbfb-4916-7000-aff7-eecc401d07a4','case-stored-events.step','086341268bf77242e7d09350976c2741','01a2fbfb-4913-7000-bd21-b76e89d53d77',1,1,10),('1b2de10f8c1ef5374636c2178237e31f/0','case-stored-events.step','1b2de10f8c1ef5374636c2178237e31f','01a2fbfb-46a7-7000-b33d-6ca4fd6a4544',1,2,-1);
/*!40000 ALTER TABLE `doudou_turns` ENABLE KEYS */;
UNLOCK TABLES;
DROP TABLE IF EXISTS `doudou_versions`;
/*!40101 SET @saved_cs_client     = @@character_set_client */;
/*!50503 SET character_set_client = utf8mb4 */;
CREATE TABLE `doudou_versions` (
  `id` varchar(16) COLLATE utf8mb4_bin NOT NULL,
  `number` bigint NOT NULL,
  `service` longtext COLLATE utf8mb4_bin NOT NULL,
  `name` longtext COLLATE utf8mb4_bin NOT NULL,
  `has_started` int NOT NULL,
  `seen_at` bigint NOT NULL,
  `needed_until` bigint NOT NULL,
  `definition` longtext COLLATE utf8mb4_bin NOT NULL,
  PRIMARY KEY (`id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
/*!40101 SET character_set_client = @saved_cs_client */;

LOCK TABLES `doudou_versions` WRITE;
/*!40000 ALTER TABLE `doudou_versions` DISABLE KEYS */;
INSERT INTO `doudou_versions` VALUES ('eb193248cf794a4a',1,'desk','1.0.0',1,1799523878352,1799610338352,'[{\"name\":\"account\",\"columns\":[{\"name\":\"id\",\"holds\":{\"integer\":[0,18446744073709551615]},\"inserts\":\"may_omit\",\"is_nullable\":false,\"reads_zero\":true},{\"name\":\"name\",\"holds\":{\"text\":255},\"inserts\":\"set\",\"is_nullable\":false,\"reads_zero\":true},{\"name\":\"password_hash\",\"holds\":{\"text\":255},\"inserts\":\"set\",\"is_nullable\":false,\"reads_zero\":true}],\"rules\":[\"primary key (id)\",\"unique index (name)\"],\"details\":247911287,\"meanings\":{}},{\"name\":\"note\",\"columns\":[{\"name\":\"id\",\"holds\":{\"integer\":[0,18446744073709551615]},\"inserts\":\"may_omit\",\"is_nullable\":false,\"reads_zero\":true},{\"name\":\"org_id\",\"holds\":{\"integer\":[0,18446744073709551615]},\"inserts\":\"set\",\"is_nullable\":false,\"reads_zero\":true},{\"name\":\"ticket_id\",\"holds\":{\"integer\":[0,18446744073709551615]},\"inserts\":\"set\",\"is_nullable\":false,\"reads_zero\":true},{\"name\":\"text\",\"holds\":{\"text\":255},\"inserts\":\"set\",\"is_nullable\":false,\"reads_zero\":true}],\"rules\":[\"primary key (id)\",\"index (org_id)\",\"foreign key (ticket_id) to ticket\",\"foreign key (org_id, ticket_id) to ticket\"],\"details\":2603622619,\"meanings\":{}},{\"name\":\"ticket\",\"columns\":[{\"name\":\"id\",\"holds\":{\"integer\":[0,18446744073709551615]},\"inserts\":\"may_omit\",\"is_nullable\":false,\"reads_zero\":true},{\"name\":\"org_id\",\"holds\":{\"integer\":[0,18446744073709551615]},\"inserts\":\"set\",\"is_nullable\":false,\"reads_zero\":true},{\"name\":\"number\",\"holds\":{\"integer\":[0,4294967295]},\"inserts\":\"set\",\"is_nullable\":false,\"reads_zero\":true},{\"name\":\"subject\",\"holds\":{\"text\":255},\"inserts\":\"set\",\"is_nullable\":false,\"reads_zero\":true},{\"name\":\"body\",\"holds\":{\"text\":65535},\"inserts\":\"set\",\"is_nullable\":false,\"reads_zero\":true}],\"rules\":[\"primary key (id)\",\"unique index (org_id, number)\",\"full-text index (subject, body)\",\"unique index (org_id, id)\"],\"details\":2326170055,\"meanings\":{}}]');
/*!40000 ALTER TABLE `doudou_versions` ENABLE KEYS */;
UNLOCK TABLES;
DROP TABLE IF EXISTS `note`;
/*!40101 SET @saved_cs_client     = @@character_set_client */;
/*!50503 SET character_set_client = utf8mb4 */;
CREATE TABLE `note` (
  `id` bigint unsigned NOT NULL AUTO_INCREMENT,
  `org_id` bigint unsigned NOT NULL,
  `ticket_id` bigint unsigned NOT NULL,
  `text` varchar(255) NOT NULL,
  PRIMARY KEY (`id`),
  KEY `org_id_idx` (`org_id`),
  KEY `fk_ticket_id_ticket_id` (`ticket_id`),
  KEY `fk_org_id_ticket_id_ticket_org_id_id` (`org_id`,`ticket_id`),
  CONSTRAINT `fk_org_id_ticket_id_ticket_org_id_id` FOREIGN KEY (`org_id`, `ticket_id`) REFERENCES `ticket` (`org_id`, `id`),
  CONSTRAINT `fk_ticket_id_ticket_id` FOREIGN KEY (`ticket_id`) REFERENCES `ticket` (`id`)
) ENGINE=InnoDB AUTO_INCREMENT=3 DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_0900_ai_ci COMMENT='The subscription adds one for each event.';
/*!40101 SET character_set_client = @saved_cs_client */;

LOCK TABLES `note` WRITE;
/*!40000 ALTER TABLE `note` DISABLE KEYS */;
INSERT INTO `note` VALUES (1,1,1,'a1'),(2,2,2,'b1');
/*!40000 ALTER TABLE `note` ENABLE KEYS */;
UNLOCK TABLES;
DROP TABLE IF EXISTS `ticket`;
/*!40101 SET @saved_cs_client     = @@character_set_client */;
/*!50503 SET character_set_client = utf8mb4 */;
CREATE TABLE `ticket` (
  `id` bigint unsigned NOT NULL AUTO_INCREMENT,
  `org_id` bigint unsigned NOT NULL,
  `number` int unsigned NOT NULL,
  `subject` varchar(255) NOT NULL,
  `body` text NOT NULL,
  PRIMARY KEY (`id`),
  UNIQUE KEY `org_id_number_idx` (`org_id`,`number`),
  UNIQUE KEY `org_id_id_idx` (`org_id`,`id`),
  FULLTEXT KEY `words` (`subject`,`body`)
) ENGINE=InnoDB AUTO_INCREMENT=4 DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_0900_ai_ci;
/*!40101 SET character_set_client = @saved_cs_client */;

LOCK TABLES `ticket` WRITE;
/*!40000 ALTER TABLE `ticket` DISABLE KEYS */;
INSERT INTO `ticket` VALUES (1,1,1,'Otter','eats green urchins'),(2,2,1,'Otter','visits école'),(3,1,2,'Walrus','urchins green otter');
/*!40000 ALTER TABLE `ticket` ENABLE KEYS */;
UNLOCK TABLES;
/*!40103 SET TIME_ZONE=@OLD_TIME_ZONE */;

/*!40101 SET SQL_MODE=@OLD_SQL_MODE */;
/*!40014 SET FOREIGN_KEY_CHECKS=@OLD_FOREIGN_KEY_CHECKS */;
/*!40014 SET UNIQUE_CHECKS=@OLD_UNIQUE_CHECKS */;
/*!40101 SET CHARACTER_SET_CLIENT=@OLD_CHARACTER_SET_CLIENT */;
/*!40101 SET CHARACTER_SET_RESULTS=@OLD_CHARACTER_SET_RESULTS */;
/*!40101 SET COLLATION_CONNECTION=@OLD_COLLATION_CONNECTION */;
/*!40111 SET SQL_NOTES=@OLD_SQL_NOTES */;

