package io.skep.apitypes.json;

import java.lang.reflect.RecordComponent;
import java.lang.reflect.Type;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A component of an API record, as it appears in JSON.
 *
 * @param name the Java name with a capital, and with the words ID, URL and CPU in capitals, unless it has a
 *     {@link JsonName}
 * @param parameter its name as a query parameter: the Java name, unless it has a {@link JsonName}
 */
public record JsonField(
        RecordComponent component,
        String name,
        String parameter,
        boolean nullable,
        boolean omitEmpty,
        boolean writeNull,
        boolean unsigned) {
    private static final Map<String, String> ACRONYMS =
            Map.of("Id", "ID", "Ids", "IDs", "Url", "URL", "Cpu", "CPU", "Cpus", "CPUs");

    private static final ClassValue<List<JsonField>> FIELDS = new ClassValue<>() {
        @Override
        protected List<JsonField> computeValue(Class<?> type) {
            List<JsonField> fields = new ArrayList<>();
            for (RecordComponent component : type.getRecordComponents()) {
                JsonName name = component.getAnnotation(JsonName.class);
                fields.add(new JsonField(
                        component,
                        name == null ? capitalized(component.getName()) : name.value(),
                        name == null ? component.getName() : name.value(),
                        component.getAnnotatedType().isAnnotationPresent(Nullable.class),
                        component.isAnnotationPresent(OmitEmpty.class),
                        component.isAnnotationPresent(WriteNull.class),
                        component.isAnnotationPresent(Unsigned.class)));
            }
            return List.copyOf(fields);
        }
    };

    /** Returns the fields of a public record, in their order. */
    public static List<JsonField> of(Class<?> record) {
        return FIELDS.get(record);
    }

    /** Creates a record from the values of its fields. */
    static <T> T construct(Class<T> record, @Nullable Object[] values) {
        List<JsonField> fields = of(record);
        Class<?>[] types = new Class<?>[fields.size()];
        for (int i = 0; i < types.length; i++) {
            types[i] = fields.get(i).component.getType();
        }
        try {
            return record.getConstructor(types).newInstance(values);
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException("failed to create " + record.getName(), e);
        }
    }

    public Type type() {
        return component.getGenericType();
    }

    /** Returns whether every written object has this field. */
    public boolean isAlwaysWritten() {
        return !omitEmpty && (!nullable || writeNull);
    }

    @Nullable
    Object valueIn(Object record) {
        try {
            return component.getAccessor().invoke(record);
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException("failed to read " + component, e);
        }
    }

    private static String capitalized(String javaName) {
        StringBuilder name = new StringBuilder();
        int start = 0;
        for (int end = 1; end <= javaName.length(); end++) {
            if (end == javaName.length() || Character.isUpperCase(javaName.charAt(end))) {
                String word = Character.toUpperCase(javaName.charAt(start)) + javaName.substring(start + 1, end);
                name.append(ACRONYMS.getOrDefault(word, word));
                start = end;
            }
        }
        return name.toString();
    }
}
