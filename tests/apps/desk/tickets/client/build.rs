fn main() {
    // Generates the client and its mock from the source of tickets, whenever that changes.
    doudou_link::client_of("..");
}
