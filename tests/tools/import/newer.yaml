# The document of a server that is newer and sloppier than it says. newer.rs calls it.
openapi: 3.0.3
info: {title: Newer, version: "1"}
paths:
  /job:
    get:
      operationId: getJob
      parameters: [&echo {name: echo, in: query, required: true, schema: {type: string}}]
      responses:
        200: {description: Done, content: &job {application/json: {schema: {$ref: "#/components/schemas/Job"}}}}
        422: {description: Invalid}
        default: {description: Failed, content: {application/json: {schema: {properties: {code: {type: integer}}}}}}
    put:
      operationId: putJob
      parameters: [*echo]
      responses:
        200: {description: Changed, content: *job}
        304: {description: Unchanged}
    post:
      operationId: sendForm
      requestBody:
        required: true
        content:
          application/x-www-form-urlencoded:
            schema:
              required: [To]
              properties: {To: {type: string}, From: {type: string}, form: {type: integer}, type: {type: string}}
      responses:
        200: {description: The form, content: {text/plain: {schema: {type: string}}}}
  /names:
    get:
      operationId: listNames
      parameters: [*echo]
      responses:
        200: {description: Done, content: {application/json: {schema: {type: array, items: {type: string}}}}}
components:
  schemas:
    Job:
      required: [steps]
      additionalProperties: false
      properties:
        state: {type: string, enum: [open, unknown]}
        level: {type: integer, enum: [1, 2]}
        steps: {type: array, items: {$ref: "#/components/schemas/Step"}}
        labels: {additionalProperties: {type: array, items: {type: string}}}
        outcome:
          oneOf:
            - {title: Done, required: [ok], properties: {ok: {enum: [true]}, receipt: {type: string}}}
            - {title: Failed, required: [ok], additionalProperties: false, properties: {ok: {enum: [false]}, reason: {type: string}}}
    Step:
      oneOf:
        - {required: [kind], properties: {kind: {enum: [wait]}, until: {type: string, format: date-time}}}
        - {required: [kind], properties: {kind: {enum: [stop]}}}
