# The schemas in `same` allow the same values. Each one in `other` differs from all of them.
components:
  Cat: &cat {type: object, properties: {kind: {const: cat}, lives: &int {type: integer}}, required: [kind]}
  Dog: &dog {type: object, properties: {kind: {const: dog}, name: &str {type: string}}, required: [kind]}
  BareCat: {properties: {lives: *int}}
  BareDog: {properties: {kind: *str, name: *str}}
  Pet: {oneOf: [$ref: "#/components/schemas/SubCat", $ref: "#/components/schemas/SubDog"], discriminator: {propertyName: kind}}
  SubCat: {allOf: [$ref: "#/components/schemas/Pet", *cat]}
  SubDog: {allOf: [$ref: "#/components/schemas/Pet", *dog]}
cases:
  enums:
    same:
      - {type: string, enum: [a, b]}
      - oneOf: [{type: string, enum: [a], description: A}, {const: b}]
      - {type: string, maxLength: 1, anyOf: [enum: [b], oneOf: [const: a, const: long]]}
    other: [oneOf: [const: a, const: c], enum: [a, b, null]]
  numeric enums:
    same: [{type: integer, format: int32, enum: [1], allOf: [oneOf: [const: 1, const: 2]]}, const: 1.0]
    other: [const: 2, const: "1"]
  booleans:
    same: [type: boolean, enum: [true, false]]
    other: [const: true]
  lists of types:
    same:
      - {type: [string, integer, "null"], maxLength: 3}
      - anyOf: [*int, oneOf: [{type: string, maxLength: 3}, type: "null"]]
      - oneOf: [{type: string, maxLength: 3, nullable: true}, *int]
    other: [type: [string, integer, "null"], {type: [string, integer], maxLength: 3}]
  nullable references:
    same:
      - anyOf: [$ref: "#/components/schemas/Cat", nullable: true]
      - anyOf: [$ref: "#/components/schemas/Cat", {type: string, nullable: true, enum: [null]}]
      - {$ref: "#/components/schemas/Cat", nullable: true}
    other: [*cat]
  discriminators:
    same:
      - oneOf: [*dog, *cat]
      - $ref: "#/components/schemas/Pet"
      - oneOf: &bare [$ref: "#/components/schemas/BareCat", $ref: "#/components/schemas/BareDog"]
        discriminator: {propertyName: kind, mapping: {cat: BareCat, dog: "#/components/schemas/BareDog"}}
    other: [{oneOf: *bare, discriminator: {propertyName: kind}}, $ref: "#/components/schemas/SubCat"]
  several tags for one variant:
    same:
      - {properties: {kind: {enum: [a, b]}}, required: [kind]}
      - {required: [kind], oneOf: [properties: {kind: {const: a}}, properties: {kind: {const: b}}]}
    other: [{properties: {kind: {enum: [a, b, c]}}, required: [kind]}]
  fields beside a union:
    same:
      - {properties: {id: *int}, allOf: [oneOf: [*cat, *dog]]}
      - oneOf: [allOf: [*cat, &id {properties: {id: *int}}], allOf: [*id, *dog]]
    other: [oneOf: [allOf: [*cat, *id], *dog]]
  variants that differ only in their items:
    same: [anyOf: [items: *cat, items: *dog], anyOf: [items: *dog, items: *cat]]
    other: [anyOf: [items: *dog, items: *int]]
  a general variant beside a specific one:
    same: [anyOf: [*cat, type: object], anyOf: [type: object, *cat]]
    other: [anyOf: [allOf: [*cat, required: [lives]], type: object]]
  too many combinations to expand:
    same: [allOf: [&two {anyOf: [*cat, type: object]}, &six {allOf: [*two, *two, *two, *two, *two, *two]}, *six, *six]]
    other: [allOf: [anyOf: [allOf: [*cat, required: [lives]], type: object], *six, *six, *six]]
  exactly one property:
    same:
      - {properties: {a: *int, b: *str}, minProperties: 1, maxProperties: 1, additionalProperties: false}
      - oneOf:
          - &only {properties: {a: *int}, required: [a], additionalProperties: false}
          - {properties: {b: *str}, required: [b], additionalProperties: false}
    other: [*only]
  simplified schemas:
    same: [*cat, {type: object, x-exact-schema: *cat}, {type: object, not: {not: *cat}}]
    other: [{type: object, x-exact-schema: *dog}]
  integers:
    same: [*int, {type: integer, format: int64}]
    other: [{type: integer, format: int32}, {type: integer, format: int128}]
  unsigned integers:
    same: [{type: integer, format: uint}, {type: integer, minimum: -0.5}, {type: integer, format: int64, x-go-type: uint64}]
    other: [{type: integer, format: u-int32}]
  floats:
    same: [{type: number, format: float}, {type: number, format: float, maximum: 3.4028235e38}]
    other: [type: number]
  doubles:
    same: [type: number, {type: number, format: double}]
  keywords without effect:
    same: [*str, {type: string, format: password}, {type: string, format: int64, uniqueItems: true, maxItems: 1}]
    other: [{type: string, format: email}]
  custom formats:
    same: [{type: string, format: hex}]
    other: [{type: string, format: base58}]
  addresses:
    same: [{type: string, format: ip}, {type: string, anyOf: [format: ipv4, format: ipv6]}]
    other: [{type: string, format: ipv4}]
  decimals:
    same: [{type: string, format: decimal, pattern: "[0-9]"}, anyOf: [{type: string, format: decimal}, type: number]]
    other: [type: number]
  patterns:
    same: [{type: string, pattern: '^(\d\-.)+[\w-]$'}, {type: string, pattern: '^(?:[0-9]-[^\n]){1,}[\-_a-zA-Z0-9]$'}]
    other: [{type: string, pattern: '^(\d\-\.)+[\w-]$'}, {type: string, pattern: '^(\D\-.)+[\w-]$'}]
  Unicode classes:
    same: [{type: string, pattern: '^[\p{L}]+[\p{Lu}\P{N}]$'}, {type: string, pattern: '^\p{L}+[\PN\p{Lu}]$'}]
    other: [{type: string, pattern: '^[\p{L}]+[\P{Lu}\p{N}]$'}, {type: string, pattern: '^[\p{L}]+[\p{L}u\P{N}]$'}]
  rules that older documents state in words:
    same:
      - {type: string, pattern: '^[\p{L}\p{N}]*$'}
      - {type: string, description: Must contain only letters and digits.}
      - {type: string, description: It has letters and digits only.}
    other: [*str]
  maps:
    same: [type: object, {type: object, propertyNames: *str}, properties: {unit: {type: "null"}}]
    other: [{type: object, propertyNames: {maxLength: 3}}]
  maps with listed keys:
    same:
      - {propertyNames: {enum: [a, b]}, additionalProperties: *int}
      - {properties: {a: *int, b: *int}, additionalProperties: false}
    other: [{propertyNames: {enum: [a]}, additionalProperties: *int}]
  alternative patterns:
    same: [{type: string, pattern: "(?:^a$|[|])|(b|c)d"}, {type: string, oneOf: [pattern: "(b|c)d", pattern: "^a$|[|]"]}]
    other: [{type: string, oneOf: [pattern: "(b|c)d", pattern: "^a$"]}]
  tuples:
    same: [{prefixItems: [*int, *str], items: false, maxItems: 2}, {items: [*int, *str], maxItems: 2}]
    other: [{prefixItems: [*str, *int], maxItems: 2}]
  negations:
    same: [not: {const: a, description: A}, not: {enum: [a]}]
    other: [not: {const: b}]
