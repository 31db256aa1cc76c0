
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
INSERT INTO `doudou_history` VALUES (1799523058282893041,1799523058283,'dd@localhost','forum 1.0.0 (bbcc94)','CREATE TABLE `post` (\n  `id` bigint unsigned NOT NULL AUTO_INCREMENT,\n  `title` varchar(255) NOT NULL,\n  `body` text NOT NULL,\n  `posted_at` datetime(6) NOT NULL COMMENT \'A local time, so the service\'\'s time zone must not change.\',\n  PRIMARY KEY (`id`),\n  FULLTEXT KEY `words`  (`title`, `body`) WITH PARSER `ngram`\n)','done');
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
INSERT INTO `doudou_logins` VALUES ('769ce263104b03e3ca95a91b74d78f4c160ecaaec64551a8e1fdccd751114588','quota','','','','',1799523058628,4953123058628),('ef7b204a813c38979870be1103c33c0caaa89326be2e3dbb4d41fc42f65bfb62','quota','','','','',1799523058575,11260323058575);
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
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
/*!40101 SET character_set_client = @saved_cs_client */;

LOCK TABLES `doudou_turns` WRITE;
/*!40000 ALTER TABLE `doudou_turns` DISABLE KEYS */;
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
INSERT INTO `doudou_versions` VALUES ('bbcc94474d0e85b9',1,'forum','1.0.0',1,1799523058390,1799609518390,'[{\"name\":\"post\",\"columns\":[{\"name\":\"id\",\"holds\":{\"integer\":[0,18446744073709551615]},\"inserts\":\"may_omit\",\"is_nullable\":false,\"reads_zero\":true},{\"name\":\"title\",\"holds\":{\"text\":255},\"inserts\":\"set\",\"is_nullable\":false,\"reads_zero\":true},{\"name\":\"body\",\"holds\":{\"text\":65535},\"inserts\":\"set\",\"is_nullable\":false,\"reads_zero\":true},{\"name\":\"posted_at\",\"holds\":{\"sized\":[\"datetime\",6]},\"inserts\":\"set\",\"is_nullable\":false,\"reads_zero\":false}],\"rules\":[\"primary key (id)\",\"full-text index (title, body)\"],\"details\":3121280135,\"meanings\":{\"full-text index (title, body)\":\"(\\\"\\\", None, Some(\\\"ngram\\\"), false, Never, false)\"},\"unsettled\":[]}]');
/*!40000 ALTER TABLE `doudou_versions` ENABLE KEYS */;
UNLOCK TABLES;
DROP TABLE IF EXISTS `post`;
/*!40101 SET @saved_cs_client     = @@character_set_client */;
/*!50503 SET character_set_client = utf8mb4 */;
CREATE TABLE `post` (
  `id` bigint unsigned NOT NULL AUTO_INCREMENT,
  `title` varchar(255) NOT NULL,
  `body` text NOT NULL,
  `posted_at` datetime(6) NOT NULL COMMENT 'A local time, so the service''s time zone must not change.',
  PRIMARY KEY (`id`),
  FULLTEXT KEY `words` (`title`,`body`) /*!50100 WITH PARSER `ngram` */ 
) ENGINE=InnoDB AUTO_INCREMENT=3 DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_0900_ai_ci;
/*!40101 SET character_set_client = @saved_cs_client */;

LOCK TABLES `post` WRITE;
/*!40000 ALTER TABLE `post` DISABLE KEYS */;
INSERT INTO `post` VALUES (1,'海獭','用Rust编写微服务','2020-03-29 02:30:00.000123'),(2,'Otter','swims to the école','2020-03-29 02:30:00.000123');
/*!40000 ALTER TABLE `post` ENABLE KEYS */;
UNLOCK TABLES;
/*!40103 SET TIME_ZONE=@OLD_TIME_ZONE */;

/*!40101 SET SQL_MODE=@OLD_SQL_MODE */;
/*!40014 SET FOREIGN_KEY_CHECKS=@OLD_FOREIGN_KEY_CHECKS */;
/*!40014 SET UNIQUE_CHECKS=@OLD_UNIQUE_CHECKS */;
/*!40101 SET CHARACTER_SET_CLIENT=@OLD_CHARACTER_SET_CLIENT */;
/*!40101 SET CHARACTER_SET_RESULTS=@OLD_CHARACTER_SET_RESULTS */;
/*!40101 SET COLLATION_CONNECTION=@OLD_COLLATION_CONNECTION */;
/*!40111 SET SQL_NOTES=@OLD_SQL_NOTES */;

