"""A FastAPI application for the generated client in calls.rs."""

from datetime import datetime, timezone
from enum import Enum, IntEnum
from typing import Annotated, Literal
from uuid import UUID

from fastapi import Cookie, Depends, FastAPI, Form, Header, HTTPException, Query, Response, UploadFile
from fastapi.responses import PlainTextResponse, RedirectResponse
from fastapi.security import HTTPAuthorizationCredentials, HTTPBearer
from pydantic import BaseModel, Field

app = FastAPI(title="Shelter API")
pets = {}


class Size(str, Enum):
    small = "small"
    extra_large = "extra-large"


class Priority(IntEnum):
    low = 1
    high = 5


class Cat(BaseModel):
    kind: Literal["cat"]
    lives: int


class Dog(BaseModel):
    kind: Literal["dog"]
    size: Size


class NewPet(BaseModel):
    name: str = Field(min_length=2)
    animal: Cat | Dog = Field(discriminator="kind")
    chip: int | str
    priority: Priority = Priority.low
    note: str | None = None


class Pet(NewPet):
    id: UUID
    arrivedAt: datetime


class Change(BaseModel):
    note: str | None = None


class Message(BaseModel):
    detail: str


def find(pet_id: UUID):
    if pet_id not in pets:
        raise HTTPException(404, "no such pet")
    return pets[pet_id]


def header(name, kind):
    return {"headers": {name: {"required": True, "schema": {"type": kind}}}}


Found = Annotated[Pet, Depends(find)]
MESSAGE = {"model": Message}


@app.put("/pets/{pet_id}", responses={201: {"model": Pet}})
def put_pet(pet_id: UUID, pet: NewPet, response: Response) -> Pet:
    response.status_code = 200 if pet_id in pets else 201
    pets[pet_id] = Pet(id=pet_id, arrivedAt=datetime.fromtimestamp(86400, timezone.utc), **dict(pet))
    return pets[pet_id]


@app.get("/pets/{pet_id}", responses={404: MESSAGE})
def get_pet(pet: Found) -> Pet:
    return pet


@app.patch("/pets/{pet_id}")
def change_pet(pet: Found, change: Change | None = None) -> Pet:
    return pet.model_copy(update=change.model_dump(exclude_unset=True) if change else {"note": "no body"})


@app.delete("/pets/{pet_id}", status_code=204, responses={"4XX": MESSAGE})
def remove_pet(pet: Found, token: Annotated[HTTPAuthorizationCredentials, Depends(HTTPBearer())]):
    if token.credentials != "keeper":
        raise HTTPException(403, "keepers only")
    del pets[pet.id]


@app.get("/pets/", responses={200: header("X-Total", "integer")})
def search(
    response: Response,
    tag: Annotated[list[str], Query()] = [],
    size: Size | None = None,
    priority: Priority | None = None,
    limit: int = 20,
) -> list[str]:
    response.headers["X-Total"] = str(len(pets))
    return [*tag, size.value, priority.name, str(limit)]


@app.post("/login", responses={429: MESSAGE | header("Retry-After", "integer")})
def login(user: Annotated[str, Form()], x_tenant: Annotated[str, Header()], theme: Annotated[str, Cookie()]) -> dict[str, str]:
    if user == "robot":
        raise HTTPException(429, "slow down", {"Retry-After": "3600"})
    return {user: f"{x_tenant} {theme}"}


@app.post("/photos", response_class=Response, responses={200: {"content": {"application/pdf": {}}}})
async def caption(photo: UploadFile, text: Annotated[str, Form()]):
    return Response(await photo.read() + text.encode(), media_type="application/pdf")


@app.get("/notes/{name}.txt", response_class=PlainTextResponse)
def get_note(name: str):
    return f"about {name}"


@app.get("/home", response_class=RedirectResponse, status_code=303)
def home():
    return "/pets/"
