# In the style of springdoc.
openapi: 3.0.1
info: { title: Shop, version: v0 }
paths:
  /stores:
    get:
      tags: [stores]
      operationId: list
      parameters: [{ name: names, in: query, schema: { type: array, items: { type: string } } }]
      responses: &store
        200: { description: OK, content: { "*/*": { schema: { $ref: "#/components/schemas/RStore" } } } }
    post:
      tags: [admin]
      operationId: save
      requestBody:
        required: true
        content: { application/json: { schema: { $ref: "#/components/schemas/Store" } } }
      responses: &void
        200: { description: OK, content: { "*/*": { schema: { $ref: "#/components/schemas/RVoid" } } } }
    delete: { tags: [stores], operationId: remove, responses: *void }
  /upload:
    post:
      tags: [files]
      operationId: upload
      requestBody:
        content:
          application/json:
            schema: { type: object, required: [file], properties: { file: &file { type: string, format: binary } } }
      responses: *store
  /uploads:
    post:
      tags: [files]
      operationId: uploads
      parameters: [{ name: files, in: query, required: true, schema: { type: array, items: *file } }]
      responses: *store
  /logo:
    post:
      tags: [files]
      operationId: logo
      parameters: [{ name: form, in: query, required: true, schema: { $ref: "#/components/schemas/LogoForm" } }]
      responses: *store
  /export:
    get:
      tags: [files]
      operationId: export
      responses:
        200: { description: OK, content: { "*/*": { schema: { $ref: "#/components/schemas/Resource" } } } }
  /image:
    get:
      tags: [files]
      operationId: image
      responses:
        200: { description: OK, content: { "*/*": { schema: { type: array, items: { type: string, format: byte } } } } }
  /notify:
    post:
      operationId: notify
      requestBody: { required: true, content: { application/json: { schema: { type: string } } } }
      responses:
        200: { description: OK, content: { "*/*": { schema: { type: string } } } }
components:
  schemas:
    Store:
      type: object
      properties:
        id: { type: integer, format: int64 }
        opens: { $ref: "#/components/schemas/LocalTime" }
        updated: { $ref: "#/components/schemas/Timestamp" }
    LogoForm: { type: object, properties: { logo: *file, title: { type: string } } }
    LocalTime: { type: object, properties: { hour: { type: integer }, nano: { type: integer } } }
    Timestamp: { type: object, properties: { time: { type: integer }, nanos: { type: integer } } }
    Resource: { type: object, properties: { filename: { type: string }, inputStream: { type: object } } }
    RStore:
      type: object
      properties:
        code: { type: integer }
        msg: { type: string }
        data: { $ref: "#/components/schemas/Store" }
    RVoid: { type: object, properties: { code: { type: integer }, msg: { type: string } } }
