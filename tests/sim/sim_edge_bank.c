/* sim_edge_bank.c: Redis clients that transfer money between accounts, under WATCH, with MULTI and
 * with a script. All balances start at zero and may be negative. An account whose balance returns
 * to zero is deleted, so transfers also meet absent keys and the collection of tombstones.
 *
 *   F5  in every atomic read of all accounts the balances add up to zero */
#include "sim_edge.h"

#define ACCOUNTS 4u
/* Transfers from the richer to the poorer of two accounts. */
#define BANK_SCRIPT                                                                                \
    "local\ta,b=ARGV[1],ARGV[2]\n"                                                                 \
    "local\tx,y=tonumber(redis.call('GET',a)or\t0),tonumber(redis.call('GET',b)or\t0)\n"           \
    "if\tx<y\tthen\ta,b,x,y=b,a,y,x\tend\n"                                                        \
    "if\tx==1\tthen\tredis.call('DEL',a)else\tredis.call('SET',a,x-1)end\n"                        \
    "return\tredis.call('INCR',b)"

enum bank_step { BANK_IDLE, BANK_WATCHING };

struct bank_transfer {
    uint32_t accounts[2]; /* from, to */
    int64_t balances[2];  /* as read under WATCH */
};

struct bank_state {
    struct bank_transfer transfers[FRONT_CLIENTS_MAX];
};

static struct bank_transfer *bank_transfer_of(struct front_client *client)
{
    return &((struct bank_state *)client->state)->transfers[client->rank];
}

static void bank_on_total(struct front_client *client, uint32_t tag,
                          const struct front_reply *reply)
{
    int64_t total = 0;

    (void)tag;
    for (size_t i = 0; i < json_array_size(reply->value); i++)
        total += front_number(json_array_get(reply->value, i));
    if (total != 0)
        sim_fail(client->front->sim, "F5: client-%u finds that the balances add up to %lld, not 0",
                 client->index, (long long)total);
}

static void bank_on_balance(struct front_client *client, uint32_t side,
                            const struct front_reply *reply)
{
    client->must_close |= reply->outcome != FRONT_DONE;
    bank_transfer_of(client)->balances[side] = front_number(reply->value);
}

static void bank_on_transfer(struct front_client *client, uint32_t tag,
                             const struct front_reply *reply)
{
    (void)tag;
    client->successes += reply->outcome == FRONT_DONE && !json_is_null(reply->value);
}

static void bank_send_total(struct front_client *client, struct front_request request)
{
    front_resp(client, FRONT_IGNORE, "MULTI");
    for (uint32_t i = 0; i < ACCOUNTS; i++)
        front_resp(client, FRONT_IGNORE, "GET account%u", i);
    front_resp(client, request, "EXEC");
}

static void bank_send_exec(struct front_client *client)
{
    const struct bank_transfer *transfer = bank_transfer_of(client);

    front_resp(client, FRONT_IGNORE, "MULTI");
    for (uint32_t side = 0; side < 2; side++) {
        long long balance = transfer->balances[side] + (side ? 1 : -1);

        if (balance == 0)
            front_resp(client, FRONT_IGNORE, "DEL account%u", transfer->accounts[side]);
        else
            front_resp(client, FRONT_IGNORE, "SET account%u %lld", transfer->accounts[side],
                       balance);
    }
    front_resp(client, FRONT_ON(bank_on_transfer, 0), "EXEC");
    client->step = BANK_IDLE;
}

static void bank_next(struct front_client *client)
{
    struct prng *rng = &client->front->rng;
    uint32_t from = (uint32_t)prng_below(rng, ACCOUNTS);
    uint32_t to = (from + (uint32_t)prng_between(rng, 1, ACCOUNTS - 1)) % ACCOUNTS;
    uint32_t how = front_pick(client, 7);

    if (client->step == BANK_WATCHING) {
        bank_send_exec(client);
    } else if (how < 3) {
        *bank_transfer_of(client) = (struct bank_transfer){.accounts = {from, to}};
        front_resp(client, FRONT_IGNORE, "WATCH account%u account%u", from, to);
        front_resp(client, FRONT_ON(bank_on_balance, 0), "GET account%u", from);
        front_resp(client, FRONT_ON(bank_on_balance, 1), "GET account%u", to);
        client->step = BANK_WATCHING;
    } else if (how == 3) {
        front_resp(client, FRONT_IGNORE, "MULTI");
        front_resp(client, FRONT_IGNORE, "DECR account%u", from);
        front_resp(client, FRONT_IGNORE, "INCR account%u", to);
        front_resp(client, FRONT_ON(bank_on_transfer, 0), "EXEC");
    } else if (how == 4) {
        front_resp(client, FRONT_ON(bank_on_transfer, 0),
                   "EVAL " BANK_SCRIPT " 1 account%u account%u account%u", from, from, to);
    } else if (how == 5) {
        bank_send_total(client, FRONT_ON(bank_on_total, 0));
    } else {
        front_resp(client, FRONT_ON(bank_on_total, 0), "MGET account0 account1 account2 account3");
    }
}

static void bank_ask_final(struct front_client *client, uint32_t tag)
{
    bank_send_total(client, FRONT_ON(front_keep, tag));
}

static void bank_audit(struct front_client *client)
{
    const struct front_reply *reply = front_await(client, bank_ask_final, 0);

    if (reply)
        bank_on_total(client, 0, reply);
}

const struct front_workload FRONT_BANK = {"bank", FRONT_RESP, sizeof(struct bank_state), bank_next,
                                          bank_audit};
