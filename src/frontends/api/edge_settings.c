/* edge_settings.c: /v1/config, the settings this peer runs with and where each comes from. Who
 * keeps them, the driver, also reads them again. */
#include "edge_api_impl.h"

static json_t *settings_value(const struct edge_setting *setting)
{
    json_t *list;

    if (!setting->is_list && setting->count == 0)
        return json_null();
    if (!setting->is_list)
        return setting->is_plain ? json_loads(setting->items[0], JSON_DECODE_ANY, NULL)
                                 : edge_json_text(slice_text(setting->items[0]));
    list = json_array();
    for (uint32_t i = 0; i < setting->count; i++)
        edge_json_add(list, edge_json_text(slice_text(setting->items[i])));
    return list;
}

void edge_settings_reply(struct edge_answer *answer, const struct result *result)
{
    const struct edge_config *config = &answer->edge->config;
    json_t *settings = json_object();

    array_each (const struct edge_setting, setting, config->settings, config->setting_count)
        edge_json_put(settings, setting->key,
                      EDGE_JSON({"value", settings_value(setting)},
                                {"origin", setting->from ? edge_json_text(slice_text(setting->from))
                                                         : json_string("default")},
                                {"needs_restart", json_boolean(setting->is_fixed)}));
    edge_json_reply(answer, 200, result,
                    EDGE_JSON({"peer", edge_json_label(&config->name)}, {"settings", settings}));
}

/* --- changes */

static enum edge_verdict settings_change(struct edge_call *call, const char *key, const char *text)
{
    const struct edge_config *config = &call->edge->config;
    char why[EDGE_WHY_SIZE] = "";

    if (!config->configure)
        return edge_call_fault(call, PROBLEM_CONFLICT,
                               "the settings of this peer cannot be changed");
    if (config->configure(config->context, key, text, why)) {
        (void)buffer_append(&call->slot->base.body, why, strlen(why));
        return VERDICT_LOCAL;
    }
    return edge_call_fault(call, key ? PROBLEM_BAD_REQUEST : PROBLEM_CONFLICT, why);
}

enum edge_verdict edge_settings_reload(struct edge_call *call)
{
    return settings_change(call, NULL, NULL);
}

enum edge_verdict edge_log_level(struct edge_call *call)
{
    struct slice level;
    char text[16];

    if (!edge_query_get(call, "level", &level))
        return edge_call_fault(call, PROBLEM_BAD_REQUEST, "the parameter `level` is required");
    return settings_change(call, "log.level", edge_text_copy(text, sizeof text, level));
}

static json_t *settings_changed(const struct edge_config *config, enum edge_change change)
{
    json_t *list = json_array();

    for (uint32_t i = 0; i < config->setting_count; i++)
        if (config->settings[i].change == change)
            edge_json_add(list, json_string(config->settings[i].key));
    return list;
}

void edge_settings_changed(struct edge_answer *answer, const struct result *result)
{
    const struct buffer *why = &answer->slot->base.body;
    json_t *body = json_object();

    edge_json_put(body, "applied", settings_changed(&answer->edge->config, CHANGE_APPLIED));
    edge_json_put(body, "needs_restart", settings_changed(&answer->edge->config, CHANGE_WAITS));
    if (why->size > 0)
        edge_json_put(body, "problem", edge_json_text(slice_of(why->data, why->size)));
    edge_json_reply(answer, 200, result, body);
}
