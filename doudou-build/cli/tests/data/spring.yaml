# In the style of springfox.
swagger: "2.0"
info: { title: Shop, version: "1.0" }
securityDefinitions:
  token: { type: apiKey, name: token, in: header }
paths:
  /api/goods/{id}:
    get:
      tags: [商品接口]
      operationId: goodsUsingGET
      produces: ["*/*"]
      parameters: [{ name: id, in: path, required: true, type: integer, format: int64 }]
      responses:
        200: { description: OK, schema: { $ref: "#/definitions/Result«Goods»" } }
        401: &unauthorized { description: Unauthorized }
        403: &forbidden { description: Forbidden }
        404: { description: Not Found }
  /api/orders:
    get:
      tags: [订单接口]
      operationId: ordersUsingGET
      produces: ["*/*"]
      security: &security [token: [global]]
      parameters: [{ name: since, in: query, type: string, format: date-time }]
      responses:
        200: { description: OK, schema: { $ref: "#/definitions/Result«List«Order»»" } }
        403: *forbidden
    post:
      tags: [订单接口]
      operationId: placeUsingPOST
      produces: ["*/*"]
      security: *security
      parameters:
        - { name: ids, in: query, required: true, type: array, items: { type: integer }, collectionFormat: multi }
      responses:
        200: { description: OK, schema: { $ref: "#/definitions/Result«long»" } }
        201: { description: Created }
        401: *unauthorized
        403: *forbidden
  /api/paid:
    post:
      tags: [支付回调]
      operationId: paidUsingPOST
      produces: [application/json]
      responses:
        200: { description: OK, schema: { type: boolean } }
definitions:
  Goods:
    type: object
    properties:
      id: { type: integer, format: int64 }
      status: { type: string, format: byte }
      price: { type: number }
      weight: { type: number, format: double }
      extra: { type: object }
      created: { type: string, format: date-time }
  Order:
    type: object
    properties:
      goods: { $ref: "#/definitions/Goods" }
      state: { type: string, enum: [NEW, PAID] }
      coupons: { type: array, items: { type: integer, format: int64 } }
      paid: { type: string, format: date-time }
  Result«Goods»:
    type: object
    properties:
      resultCode: &code { type: integer, format: int32 }
      message: { type: string }
      data: { $ref: "#/definitions/Goods" }
  Result«List«Order»»:
    type: object
    properties:
      resultCode: *code
      message: { type: string }
      data: { type: array, items: { $ref: "#/definitions/Order" } }
  Result«long»:
    type: object
    properties:
      resultCode: *code
      message: { type: string }
      data: { type: integer, format: int64 }
