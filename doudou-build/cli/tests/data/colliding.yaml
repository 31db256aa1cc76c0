# An API whose tags and schemas have names that a project of doudou uses already.
openapi: 3.1.0
info: {title: Old, version: "1"}
paths:
  /old/authors:
    get:
      tags: [author]
      operationId: oldAuthors
      parameters:
        - {name: page_size, in: query, schema: {type: integer}}
      responses:
        "200":
          description: The authors.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Page"}
  /old/authors/{author_id}:
    put:
      tags: [author]
      operationId: putOldAuthor
      parameters:
        - {name: author_id, in: path, required: true, schema: {type: integer}}
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/Author"}
      responses:
        "204": {description: Stored.}
        "409":
          description: Taken.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/ApiError"}
  /old/books:
    get:
      tags: [book]
      operationId: oldBooks
      responses:
        "200":
          description: A book.
          content:
            application/json:
              schema: {$ref: "#/components/schemas/Db"}
components:
  schemas:
    Page:
      type: object
      properties:
        authors: {type: array, items: {$ref: "#/components/schemas/Author"}}
    Author:
      type: object
      properties:
        pen_name: {type: string}
    ApiError:
      type: object
      properties:
        text: {type: string}
    Db:
      type: object
      properties:
        newest: {$ref: "#/components/schemas/NewBook"}
    NewBook:
      type: object
      properties:
        isbn: {type: string}
