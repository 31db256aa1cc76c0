# Unusual spellings of things that a service can do exactly.
openapi: 3.2.0
info: {title: Exact, version: "1"}
paths:
  /pets/{name}:
    $ref: "#/components/pathItems/Pet"
    delete:
      responses: {204: {description: Done}}
  /pets:
    get:
      parameters:
        - {name: limit, in: query, schema: {type: integer}}
        - {name: sent, in: query, schema: {type: string}}
        - {name: order, in: query, schema: {properties: {sent: {type: string}}}}
        - {name: filter, in: query, style: deepObject, schema: {properties: {age: {type: integer}, ids: {type: array, items: {type: integer}}}}}
        - {name: Content-Type, in: header, required: true, schema: {type: string}}
      responses:
        200:
          description: One pet or all of them.
          content:
            application/json: {schema: {$ref: "#/components/schemas/Pet"}}
            text/event-stream: {itemSchema: {properties: {data: {contentSchema: {$ref: "#/components/schemas/Pet"}}}}}
  /token:
    post:
      requestBody:
        required: true
        content:
          application/json: &token
            schema:
              required: [user]
              properties:
                user: {type: string}
                days: {type: [integer, "null"], maximum: 9}
                scopes: {type: array, items: {type: string}}
          application/x-www-form-urlencoded: *token
      responses: &rejected
        204: {description: Done}
        400: {description: Invalid, content: {application/json: {schema: {type: string}}}}
  /login:
    post:
      requestBody:
        required: true
        content:
          application/json: &login {schema: {$ref: "#/components/schemas/Login"}}
          application/x-www-form-urlencoded: *login
          text/plain: *login
          multipart/form-data:
            schema: {allOf: [$ref: "#/components/schemas/Login", properties: {face: {type: string, format: binary}}]}
      responses:
        204: {description: Done}
        400:
          description: The form again
          content:
            application/json:
              schema: {properties: {messages: {type: array, items: {required: [text], properties: {text: {type: string}}}}}}
  /messages:
    post:
      requestBody:
        required: true
        content:
          application/x-www-form-urlencoded: &message
            schema:
              required: [to]
              properties:
                to: {type: string}
                size: {type: integer, maximum: 9}
                copies: {type: array, items: {type: string}}
                at: {oneOf: [{type: integer}, {type: string}]}
          multipart/form-data: *message
      responses: *rejected
  /photos:
    post:
      requestBody:
        content:
          multipart/form-data:
            schema:
              properties:
                scan: {}
                photos: {anyOf: [&file {type: string, format: binary}, {type: array, items: *file}]}
      responses: {204: {description: Done}}
    put:
      requestBody:
        required: true
        content:
          multipart/form-data: {schema: {required: [title], properties: {title: {type: string}}}}
      responses: {204: {description: Done}}
components:
  pathItems:
    Pet:
      parameters: [{name: name, in: path, required: true, schema: {default: main}}]
      put:
        requestBody:
          required: true
          content: {$ref: "#/x-content"}
        responses:
          204: {description: Done}
          400: {description: Invalid, content: {application/json: {schema: {type: string}}}}
  schemas: {$ref: "#/x-schemas"}
x-content:
  application/json; version=2:
    schema:
      properties:
        firmware: {type: string, enum: [1.9, 1.10]}
        born: {type: string, format: date-time}
x-schemas:
  Login:
    type: object
    required: [method]
    properties:
      method: {type: string}
      pin: {type: integer}
      traits: {type: object}
      place: {type: array, minItems: 2, maxItems: 2, prefixItems: [{type: string}, {type: number}]}
      nothing: {type: object, enum: [{}]}
  Cat: {$ref: cat.yaml}
  Dog: {$ref: dog/schema.yaml}
  Pet:
    oneOf: [$ref: "#/components/schemas/Cat", $ref: "#/components/schemas/Dog"]
    discriminator: {propertyName: kind, mapping: {cat: cat.yaml, dog: dog/schema.yaml}}
