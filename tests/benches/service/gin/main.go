// The endpoints of the service benchmark on Gin and GORM, with their default settings.
package main

import (
	"log"
	"net/http"
	"os"
	"time"

	"github.com/gin-gonic/gin"
	"gorm.io/driver/mysql"
	"gorm.io/gorm"
	"gorm.io/gorm/schema"
)

const poolSize = 10

// The database sets both times.
type Book struct {
	ID        int64     `json:"id"`
	Title     string    `json:"title"`
	Price     int32     `json:"price"`
	CreatedAt time.Time `json:"createdAt" gorm:"->"`
	UpdatedAt time.Time `json:"updatedAt" gorm:"->"`
}

type Draft struct {
	Title string `json:"title"`
	Price int32  `json:"price"`
}

type Customer struct {
	ID   int64  `json:"id"`
	Name string `json:"name"`
}

type Line struct {
	ID         int64  `json:"id"`
	PurchaseID int64  `json:"purchaseId"`
	Product    string `json:"product"`
	Quantity   int32  `json:"quantity"`
}

type Purchase struct {
	ID         int64     `json:"id"`
	CustomerID int64     `json:"-"`
	Total      int32     `json:"total"`
	CreatedAt  time.Time `json:"createdAt"`
	Customer   Customer  `json:"customer"`
	Lines      []Line    `json:"lines"`
}

type Key struct {
	ID int64 `uri:"id"`
}

type Position struct {
	After int64 `form:"after"`
}

func reply(c *gin.Context, value any, err error) {
	if err != nil {
		c.String(http.StatusInternalServerError, err.Error())
		return
	}
	c.JSON(http.StatusOK, value)
}

func main() {
	config := &gorm.Config{NamingStrategy: schema.NamingStrategy{SingularTable: true}}
	db, err := gorm.Open(mysql.Open(os.Getenv("GO_DSN")), config)
	if err != nil {
		log.Fatal(err)
	}
	pool, err := db.DB()
	if err != nil {
		log.Fatal(err)
	}
	pool.SetMaxOpenConns(poolSize)
	pool.SetMaxIdleConns(poolSize)

	// Unlike gin.Default, this logs no requests, and neither do the other services.
	gin.SetMode(gin.ReleaseMode)
	router := gin.New()
	router.Use(gin.Recovery())

	router.GET("/books/:id", func(c *gin.Context) {
		var key Key
		if c.BindUri(&key) != nil {
			return
		}
		var book Book
		err := db.Take(&book, key.ID).Error
		reply(c, book, err)
	})
	router.GET("/books", func(c *gin.Context) {
		var at Position
		if c.BindQuery(&at) != nil {
			return
		}
		var books []Book
		err := db.Where("id > ?", at.After).Order("id").Limit(20).Find(&books).Error
		reply(c, books, err)
	})
	router.POST("/books", func(c *gin.Context) {
		var draft Draft
		if c.BindJSON(&draft) != nil {
			return
		}
		book := Book{Title: draft.Title, Price: draft.Price}
		err := db.Create(&book).Error
		if err == nil {
			err = db.Take(&book).Error
		}
		reply(c, book, err)
	})
	router.PATCH("/books/:id", func(c *gin.Context) {
		var key Key
		var draft Draft
		if c.BindUri(&key) != nil || c.BindJSON(&draft) != nil {
			return
		}
		book := Book{ID: key.ID}
		err := db.Model(&book).Updates(Book{Title: draft.Title, Price: draft.Price}).Error
		if err == nil {
			err = db.Take(&book).Error
		}
		reply(c, book, err)
	})
	router.GET("/purchases", func(c *gin.Context) {
		var at Position
		if c.BindQuery(&at) != nil {
			return
		}
		var purchases []Purchase
		byID := func(db *gorm.DB) *gorm.DB { return db.Order("id") }
		err := db.Joins("Customer").Preload("Lines", byID).
			Where("purchase.id > ?", at.After).Order("purchase.id").Limit(20).
			Find(&purchases).Error
		reply(c, purchases, err)
	})
	log.Fatal(router.Run("127.0.0.1:" + os.Getenv("GDD_PORT")))
}
