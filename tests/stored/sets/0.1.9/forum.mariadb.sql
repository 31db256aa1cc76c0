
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
(1799523637882846809,1799523637883,'dd@localhost','forum 1.0.0 (bbcc94)','CREATE TABLE `post` (\n  `id` bigint unsigned NOT NULL AUTO_INCREMENT,\n  `title` varchar(255) NOT NULL,\n  `body` text NOT NULL,\n  `posted_at` datetime(6) NOT NULL COMMENT \'A local time, so the service\'\'s time zone must not change.\',\n  `doudou_search_bd87e315` longtext CHARACTER SET ascii GENERATED ALWAYS AS (if(octet_length(concat_ws(\' \', rtrim(`title`), rtrim(`body`))) <= 1000000, regexp_replace(CAST(hex(regexp_replace(CAST(lower(CONVERT(concat_ws(\' \', rtrim(`title`), rtrim(`body`)) USING utf8mb4) COLLATE utf8mb4_general_ci) AS binary), \'((?:[0-9a-z]|(?!\\\\xC3[\\\\x97\\\\xB7]|\\\\xD8[\\\\x8C\\\\x9B-\\\\x9F]|\\\\xDB\\\\x94|\\\\xE0\\\\xA5[\\\\xA4\\\\xA5]|\\\\xE0[\\\\xB8-\\\\xBB]|\\\\xE1[\\\\x80-\\\\x82\\\\x9E\\\\x9F])[\\\\xC3-\\\\xE1][\\\\x80-\\\\xBF]+){1,12}|[\\\\xC2-\\\\xF4][\\\\x80-\\\\xBF]+)|[\\\\x00-\\\\x7F]\', \'\\\\1 \')) AS binary), \'20\', \'20 \'), \'TOOLONG\')) STORED INVISIBLE,\n  PRIMARY KEY (`id`),\n  FULLTEXT KEY `words`  (`doudou_search_bd87e315`)\n) DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_unicode_520_ci','done');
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
/*!40000 ALTER TABLE `doudou_keys` ENABLE KEYS */;
UNLOCK TABLES;
DROP TABLE IF EXISTS `doudou_logins`;
/*!40101 SET @saved_cs_client     = @@character_set_client */;
/*!40101 SET character_set_client = utf8mb4 */;
CREATE TABLE `doudou_logins` (
  `id` varchar(190) NOT NULL,
  `kind` varchar(190) NOT NULL,
  `holder` varchar(190) DEFAULT NULL,
  `parent` varchar(190) DEFAULT NULL,
  `account` longtext DEFAULT NULL,
  `detail` longtext DEFAULT NULL,
  `created_at` bigint(20) NOT NULL,
  `expires_at` bigint(20) NOT NULL,
  PRIMARY KEY (`id`),
  KEY `doudou_logins_holder` (`holder`,`kind`),
  KEY `doudou_logins_expiry` (`expires_at`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_bin;
/*!40101 SET character_set_client = @saved_cs_client */;

LOCK TABLES `doudou_logins` WRITE;
/*!40000 ALTER TABLE `doudou_logins` DISABLE KEYS */;
/*!40000 ALTER TABLE `doudou_logins` ENABLE KEYS */;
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
('bbcc94474d0e85b9',1,'forum','1.0.0',1,1799523637938,1799610097938,'[{\"name\":\"post\",\"columns\":[{\"name\":\"id\",\"holds\":{\"integer\":[0,18446744073709551615]},\"inserts\":\"may_omit\",\"is_nullable\":false,\"reads_zero\":true},{\"name\":\"title\",\"holds\":{\"text\":255},\"inserts\":\"set\",\"is_nullable\":false,\"reads_zero\":true},{\"name\":\"body\",\"holds\":{\"text\":65535},\"inserts\":\"set\",\"is_nullable\":false,\"reads_zero\":true},{\"name\":\"posted_at\",\"holds\":{\"sized\":[\"datetime\",6]},\"inserts\":\"set\",\"is_nullable\":false,\"reads_zero\":false}],\"rules\":[\"primary key (id)\",\"full-text index (title, body)\"],\"details\":3121280135,\"meanings\":{\"full-text index (title, body)\":\"(\\\"\\\", None, Some(\\\"ngram\\\"), false, Never, false)\"},\"unsettled\":[]}]');
/*!40000 ALTER TABLE `doudou_versions` ENABLE KEYS */;
UNLOCK TABLES;
DROP TABLE IF EXISTS `post`;
/*!40101 SET @saved_cs_client     = @@character_set_client */;
/*!40101 SET character_set_client = utf8mb4 */;
CREATE TABLE `post` (
  `id` bigint(20) unsigned NOT NULL AUTO_INCREMENT,
  `title` varchar(255) NOT NULL,
  `body` text NOT NULL,
  `posted_at` datetime(6) NOT NULL COMMENT 'A local time, so the service''s time zone must not change.',
  `doudou_search_bd87e315` longtext CHARACTER SET ascii COLLATE ascii_general_ci GENERATED ALWAYS AS (if(octet_length(concat_ws(' ',rtrim(`title`),rtrim(`body`))) <= 1000000,regexp_replace(cast(hex(regexp_replace(cast(lcase(convert(concat_ws(' ',rtrim(`title`),rtrim(`body`)) using utf8mb4) collate utf8mb4_general_ci) as char charset binary),'((?:[0-9a-z]|(?!\\xC3[\\x97\\xB7]|\\xD8[\\x8C\\x9B-\\x9F]|\\xDB\\x94|\\xE0\\xA5[\\xA4\\xA5]|\\xE0[\\xB8-\\xBB]|\\xE1[\\x80-\\x82\\x9E\\x9F])[\\xC3-\\xE1][\\x80-\\xBF]+){1,12}|[\\xC2-\\xF4][\\x80-\\xBF]+)|[\\x00-\\x7F]','\\1 ')) as char charset binary),'20','20 '),'TOOLONG')) STORED INVISIBLE,
  PRIMARY KEY (`id`),
  FULLTEXT KEY `words` (`doudou_search_bd87e315`)
) ENGINE=InnoDB AUTO_INCREMENT=3 DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_unicode_520_ci;
/*!40101 SET character_set_client = @saved_cs_client */;

LOCK TABLES `post` WRITE;
/*!40000 ALTER TABLE `post` DISABLE KEYS */;
INSERT INTO `post` (`id`, `title`, `body`, `posted_at`, `doudou_search_bd87e315`) VALUES (1,'海獭','用Rust编写微服务','2020-03-29 02:30:00.000123','E6B5B720 E78DAD20 20 E794A820 7275737420 E7BC9620 E5869920 E5BEAE20 E69C8D20 E58AA120 '),
(2,'Otter','swims to the école','2020-03-29 02:30:00.000123','6F7474657220 20 7377696D7320 20 746F20 20 74686520 20 C3A9636F6C6520 ');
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

