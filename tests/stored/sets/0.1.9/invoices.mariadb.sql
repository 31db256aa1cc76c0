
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
DROP TABLE IF EXISTS `customer`;
/*!40101 SET @saved_cs_client     = @@character_set_client */;
/*!40101 SET character_set_client = utf8mb4 */;
CREATE TABLE `customer` (
  `id` bigint(20) unsigned NOT NULL AUTO_INCREMENT,
  `name` varchar(80) NOT NULL,
  `token` binary(16) NOT NULL,
  `active` tinyint(1) NOT NULL DEFAULT 1,
  `born` date DEFAULT NULL,
  `deleted_at` timestamp NULL DEFAULT NULL,
  PRIMARY KEY (`id`),
  UNIQUE KEY `name_idx` (`name`)
) ENGINE=InnoDB AUTO_INCREMENT=4 DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_unicode_520_ci COMMENT='Customers.';
/*!40101 SET character_set_client = @saved_cs_client */;

LOCK TABLES `customer` WRITE;
/*!40000 ALTER TABLE `customer` DISABLE KEYS */;
INSERT INTO `customer` VALUES
(1,'Ada',0x00000010000000000000000000000000,1,'1815-12-10',NULL),
(2,'李雷 🙂',0x00000020000000000000000000000000,0,NULL,NULL),
(3,'O\'Neil \\ \"x\"',0x00000030000000000000000000000000,1,NULL,'2026-02-01 10:00:00');
/*!40000 ALTER TABLE `customer` ENABLE KEYS */;
UNLOCK TABLES;
DROP TABLE IF EXISTS `invoice`;
/*!40101 SET @saved_cs_client     = @@character_set_client */;
/*!40101 SET character_set_client = utf8mb4 */;
CREATE TABLE `invoice` (
  `id` int(10) unsigned NOT NULL AUTO_INCREMENT,
  `customer_id` bigint(20) unsigned NOT NULL,
  `stage` enum('Draft','Paid','Sent') NOT NULL,
  `total` decimal(12,3) NOT NULL CHECK (`total` >= 0),
  `fee` decimal(6,2) NOT NULL,
  `weight` double NOT NULL,
  `grade` char(1) NOT NULL,
  `small` tinyint(4) NOT NULL,
  `made_at` datetime(6) NOT NULL,
  `paid_at` timestamp NULL DEFAULT NULL,
  `opens` time NOT NULL,
  `scan` blob NOT NULL,
  `extra` longtext CHARACTER SET utf8mb4 COLLATE utf8mb4_bin NOT NULL CHECK (json_valid(`extra`)),
  `note` text DEFAULT NULL,
  PRIMARY KEY (`id`),
  KEY `stage_idx` (`stage`),
  KEY `fk_customer_id_customer_id` (`customer_id`),
  CONSTRAINT `fk_customer_id_customer_id` FOREIGN KEY (`customer_id`) REFERENCES `customer` (`id`) ON DELETE CASCADE
) ENGINE=InnoDB AUTO_INCREMENT=4 DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_unicode_520_ci;
/*!40101 SET character_set_client = @saved_cs_client */;

LOCK TABLES `invoice` WRITE;
/*!40000 ALTER TABLE `invoice` DISABLE KEYS */;
INSERT INTO `invoice` VALUES
(1,2,'Paid',100.500,7.50,0.1,'é',-128,'2026-03-29 02:30:00.000123','2026-03-30 23:59:59','09:15:00',0x00FF27,'{\"n\":1,\"tags\":[\"a\",null]}',NULL),
(2,1,'Draft',9.999,7.50,0.2,'é',-128,'2026-03-29 02:30:00.000123',NULL,'09:15:00',0x00FF27,'{\"n\":1,\"tags\":[\"a\",null]}','two\nlines'),
(3,2,'Sent',0.000,7.50,0.30000000000000004,'é',-128,'2026-03-29 02:30:00.000123',NULL,'09:15:00',0x00FF27,'{\"n\":1,\"tags\":[\"a\",null]}',NULL);
/*!40000 ALTER TABLE `invoice` ENABLE KEYS */;
UNLOCK TABLES;
DROP TABLE IF EXISTS `invoice_label`;
/*!40101 SET @saved_cs_client     = @@character_set_client */;
/*!40101 SET character_set_client = utf8mb4 */;
CREATE TABLE `invoice_label` (
  `invoice_id` int(10) unsigned NOT NULL,
  `label` varchar(255) NOT NULL,
  PRIMARY KEY (`invoice_id`,`label`),
  CONSTRAINT `fk_invoice_id_invoice_id` FOREIGN KEY (`invoice_id`) REFERENCES `invoice` (`id`)
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4 COLLATE=utf8mb4_unicode_520_ci;
/*!40101 SET character_set_client = @saved_cs_client */;

LOCK TABLES `invoice_label` WRITE;
/*!40000 ALTER TABLE `invoice_label` DISABLE KEYS */;
INSERT INTO `invoice_label` VALUES
(1,'label 1'),
(2,'label 2'),
(3,'label 3');
/*!40000 ALTER TABLE `invoice_label` ENABLE KEYS */;
UNLOCK TABLES;
/*!40103 SET TIME_ZONE=@OLD_TIME_ZONE */;

/*!40101 SET SQL_MODE=@OLD_SQL_MODE */;
/*!40014 SET FOREIGN_KEY_CHECKS=@OLD_FOREIGN_KEY_CHECKS */;
/*!40014 SET UNIQUE_CHECKS=@OLD_UNIQUE_CHECKS */;
/*!40101 SET CHARACTER_SET_CLIENT=@OLD_CHARACTER_SET_CLIENT */;
/*!40101 SET CHARACTER_SET_RESULTS=@OLD_CHARACTER_SET_RESULTS */;
/*!40101 SET COLLATION_CONNECTION=@OLD_COLLATION_CONNECTION */;
/*!40111 SET SQL_NOTES=@OLD_SQL_NOTES */;

