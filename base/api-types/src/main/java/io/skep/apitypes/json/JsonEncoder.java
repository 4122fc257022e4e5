package io.skep.apitypes.json;

import com.google.protobuf.ByteString;
import io.skep.common.Times;
import io.skep.common.json.JsonView;
import java.math.BigDecimal;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Converts API records to the maps, lists, strings, decimals and booleans that {@link io.skep.common.json.JsonTree}
 * reads.
 */
public final class JsonEncoder {
    /** Go's zero time, which stands for an unset timestamp. In Java that is {@link Instant#EPOCH}. */
    public static final String ZERO_TIME = "0001-01-01T00:00:00Z";

    private JsonEncoder() {}

    /** Converts a record, or a list or map that contains records. Maps keep their order. */
    public static Object tree(Object value) {
        return switch (value) {
            case String _, Boolean _, BigDecimal _ -> value;
            case JsonView view -> Objects.requireNonNullElse(view.value(), Map.of());
            case Record record -> object(record);
            case Collection<?> elements -> list(elements);
            case Map<?, ?> entries -> map(entries);
            case Double _, Float _ -> decimal(value.toString());
            case Number integer -> BigDecimal.valueOf(integer.longValue());
            case Enum<?> constant -> JsonEnums.name(constant);
            case Instant time -> time.equals(Instant.EPOCH) ? ZERO_TIME : Times.format(time);
            case ByteString bytes -> Base64.getEncoder().encodeToString(bytes.toByteArray());
            default ->
                throw new IllegalArgumentException(
                        "unsupported type " + value.getClass().getName());
        };
    }

    /** Converts a record to a modifiable map. */
    public static Map<String, @Nullable Object> object(Record record) {
        Map<String, @Nullable Object> object = new LinkedHashMap<>();
        for (JsonField field : JsonField.of(record.getClass())) {
            Object value = field.valueIn(record);
            Object tree = value == null ? null : field.unsigned() ? unsigned(value) : tree(value);
            if (tree == null ? field.writeNull() : !(field.omitEmpty() && isEmpty(tree))) {
                object.put(field.name(), tree);
            }
        }
        return object;
    }

    private static List<@Nullable Object> list(Collection<?> elements) {
        List<@Nullable Object> list = new ArrayList<>(elements.size());
        for (Object element : elements) {
            list.add(element == null ? null : tree(element));
        }
        return list;
    }

    private static Map<String, @Nullable Object> map(Map<?, ?> entries) {
        Map<String, @Nullable Object> map = new LinkedHashMap<>();
        entries.forEach((key, element) -> map.put((String) key, element == null ? null : tree(element)));
        return map;
    }

    /** As Go writes it: with the fewest digits, and a whole number without a fraction. */
    private static BigDecimal decimal(String notation) {
        BigDecimal decimal = new BigDecimal(notation).stripTrailingZeros();
        return decimal.setScale(Math.max(0, decimal.scale()));
    }

    private static BigDecimal unsigned(Object bits) {
        return new BigDecimal(
                bits instanceof Integer small ? Integer.toUnsignedString(small) : Long.toUnsignedString((Long) bits));
    }

    private static boolean isEmpty(Object tree) {
        return tree.equals("")
                || tree.equals(false)
                || tree.equals(List.of())
                || tree.equals(Map.of())
                || (tree instanceof BigDecimal number && number.signum() == 0);
    }
}
