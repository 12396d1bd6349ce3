/* A shared cart: a phone and a laptop change it at the same moment, and nothing is lost.
 *
 *     cart http://n1:7480 http://n2:7480
 *
 * A cart is a text with a line for each article, in order: "2 milk". */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "gossamer.h"

#define ARTICLES_MAX 100
#define NAME_SIZE 32

struct cart {
    unsigned count;
    struct {
        unsigned number;
        char name[NAME_SIZE];
    } articles[ARTICLES_MAX];
};

/* Returns the place of an article, which is made if there is none. */
static unsigned *cart_at(struct cart *cart, const char *name)
{
    unsigned at = 0;

    while (at < cart->count && strcmp(cart->articles[at].name, name) < 0)
        at++;
    if (at < cart->count && strcmp(cart->articles[at].name, name) == 0)
        return &cart->articles[at].number;
    if (cart->count == ARTICLES_MAX)
        exit(EXIT_FAILURE);
    memmove(&cart->articles[at + 1], &cart->articles[at],
            (cart->count++ - at) * sizeof cart->articles[0]);
    cart->articles[at].number = 0;
    snprintf(cart->articles[at].name, NAME_SIZE, "%s", name);
    return &cart->articles[at].number;
}

static void cart_read(struct cart *cart, const struct gossamer_bytes *value)
{
    const char *line = value->data;
    char name[NAME_SIZE];
    unsigned number;

    while (line && sscanf(line, "%u %31s", &number, name) == 2) {
        *cart_at(cart, name) = number;
        line = strchr(line, '\n');
        line += line != NULL;
    }
}

static struct gossamer_bytes cart_text(const struct cart *cart)
{
    char text[ARTICLES_MAX * (NAME_SIZE + 12)] = "";
    size_t size = 0;

    for (unsigned i = 0; i < cart->count; i++)
        size += (size_t)snprintf(text + size, sizeof text - size, "%u %s\n",
                                 cart->articles[i].number, cart->articles[i].name);
    return gossamer_copy(text, size);
}

struct wish {
    const char *article;
    struct gossamer *laptop; /* if not NULL, it puts milk in meanwhile */
};

static bool put_in(void *context, const struct gossamer_bytes *now, struct gossamer_bytes *made)
{
    const struct wish *wish = context;
    struct wish milk = {"milk", NULL};
    struct cart cart = {0};

    /* The phone has read the cart, and not yet written it. So it will call this function again. */
    if (wish->laptop && !strstr(now->data, "milk") &&
        gossamer_change(wish->laptop, "ada", put_in, &milk) != GOSSAMER_OK)
        return false;
    cart_read(&cart, now);
    ++*cart_at(&cart, wish->article);
    *made = cart_text(&cart);
    return made->data != NULL;
}

int main(int count, char **peers)
{
    struct gossamer_options options = {.peers = count > 1 ? peers[1] : NULL};
    struct gossamer *phone = gossamer_open("carts-c", &options), *laptop;
    struct gossamer_bytes cart;
    bool is_done;

    options.peers = count > 1 ? peers[count - 1] : NULL;
    laptop = gossamer_open("carts-c", &options);
    if (!phone || !laptop)
        return EXIT_FAILURE;
    is_done =
        gossamer_delete(phone, "ada") == GOSSAMER_OK &&
        gossamer_change(phone, "ada", put_in, &(struct wish){"tea", NULL}) == GOSSAMER_OK &&
        gossamer_change(phone, "ada", put_in, &(struct wish){"bread", laptop}) == GOSSAMER_OK &&
        gossamer_get(laptop, "ada", &cart) == GOSSAMER_OK;
    if (is_done)
        fputs(cart.data, stdout);
    else
        fprintf(stderr, "%s%s\n", gossamer_error(phone), gossamer_error(laptop));
    if (is_done)
        gossamer_free(&cart);
    gossamer_close(phone);
    gossamer_close(laptop);
    return is_done ? EXIT_SUCCESS : EXIT_FAILURE;
}
