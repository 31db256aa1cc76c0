# An API that can be imported without a loss.
openapi: 3.0.3
info: {title: The Library API, version: "1"}
servers: [{url: "https://library.example/{version}/", variables: {version: {default: v1}}}]
paths:
  /books:
    get:
      operationId: listBooks
      summary: Lists the books.
      parameters:
        - {name: limit, in: query, schema: {type: integer, format: int32, maximum: 100, default: 20}}
        - {name: ids, in: query, explode: false, schema: {type: array, items: {type: integer}}}
      responses:
        200:
          description: A page.
          headers: {X-Total: {required: true, schema: {type: integer}}}
          content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/Book"}}}}
        default: {$ref: "#/components/responses/Failed"}
    post:
      operationId: books/add
      requestBody:
        required: true
        content: &book {application/json: {schema: {$ref: "#/components/schemas/Book"}}}
      responses:
        200: {description: The book was known., content: *book}
        201: {description: The book is new., content: *book}
        default: {$ref: "#/components/responses/Failed"}
  /books/{bookId}:
    parameters: [{name: bookId, in: path, required: true, schema: {type: integer, minimum: 0}}]
    delete:
      security: [{token: []}]
      responses:
        204: {description: Removed.}
        409: {description: The book is lent.}
        default: {$ref: "#/components/responses/Failed"}
components:
  securitySchemes: {token: {type: http, scheme: bearer}}
  responses:
    Failed:
      description: A failure.
      content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}
  schemas:
    Book:
      type: object
      required: [id, title]
      properties:
        id: {type: integer, format: int64, readOnly: true}
        title: {type: string, maxLength: 20, description: The title on the cover., example: Emma}
        isbn: {$ref: "#/components/schemas/Isbn"}
        tags: {type: array, uniqueItems: true, items: {type: string, minLength: 1}}
        price: {type: number, minimum: 0, exclusiveMinimum: true}
        link: {type: string, format: url}
        topic: {type: string, nullable: true}
        coverType: {type: string, enum: [hard, soft], default: soft}
    Isbn: {type: string, pattern: '^\d+$'}
    Error:
      type: object
      required: [code, message]
      properties:
        code: {type: integer, format: int32}
        message: {type: string}
        type: {type: string}
        path: {type: string}
        timestamp: {type: string, format: date-time}
        errors: {type: object, additionalProperties: {type: array, items: {type: string}}}
        fieldErrors: {type: array, items: {type: object, properties: {field: {type: string}, message: {type: string}}}}
