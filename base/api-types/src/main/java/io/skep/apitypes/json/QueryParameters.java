package io.skep.apitypes.json;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.net.URLEncoder;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.StringJoiner;
import org.jspecify.annotations.Nullable;

/**
 * Converts a record to and from query parameters. A component is a string, a boolean, or a list of strings for a
 * repeated parameter. An empty or false one is not sent; a nullable string tells an empty parameter from an absent one.
 */
public final class QueryParameters {
    private static final Set<String> FALSE = Set.of("", "0", "no", "false", "none");

    private QueryParameters() {}

    /** Returns the query string with its question mark, or an empty string. */
    public static String format(Object record) {
        StringJoiner query = new StringJoiner("&", "?", "").setEmptyValue("");
        for (JsonField field : JsonField.of(record.getClass())) {
            Object value = field.valueIn(record);
            if (value != null && (field.nullable() || !(value.equals("") || value.equals(false)))) {
                for (Object each : value instanceof List<?> list ? list : List.of(value)) {
                    query.add(field.parameter() + "=" + encode(each.toString()));
                }
            }
        }
        return query.toString();
    }

    public static <T> T parse(Class<T> type, Map<String, List<String>> query) {
        List<JsonField> fields = JsonField.of(type);
        @Nullable Object[] values = new Object[fields.size()];
        for (int i = 0; i < values.length; i++) {
            JsonField field = fields.get(i);
            List<String> given = query.getOrDefault(field.parameter(), List.of());
            String first = given.isEmpty() ? "" : given.getFirst();
            Class<?> wanted = field.component().getType();
            if (!given.isEmpty() || !field.nullable()) {
                values[i] = wanted == List.class ? given : wanted == boolean.class ? isTrue(first) : first;
            }
        }
        return JsonField.construct(type, values);
    }

    /** Parses a boolean as Docker does: any value but the known false ones is true. */
    public static boolean isTrue(String value) {
        return !FALSE.contains(value.trim().toLowerCase(Locale.ROOT));
    }

    /** Percent-encodes a path segment or a query value. */
    public static String encode(String text) {
        return URLEncoder.encode(text, UTF_8).replace("+", "%20");
    }
}
