package io.skep.apitypes.json;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/** The names of enum constants in the API: the Java name in lower case, unless the constant has a {@link JsonName}. */
public final class JsonEnums {
    private static final ClassValue<List<String>> NAMES = new ClassValue<>() {
        @Override
        protected List<String> computeValue(Class<?> type) {
            List<String> names = new ArrayList<>();
            for (Object constant : type.getEnumConstants()) {
                String javaName = ((Enum<?>) constant).name();
                try {
                    JsonName name = type.getField(javaName).getAnnotation(JsonName.class);
                    names.add(name == null ? javaName.toLowerCase(Locale.ROOT) : name.value());
                } catch (NoSuchFieldException e) {
                    throw new LinkageError(e.getMessage(), e);
                }
            }
            return List.copyOf(names);
        }
    };

    private JsonEnums() {}

    @SuppressWarnings("EnumOrdinal")
    public static String name(Enum<?> constant) {
        return names(constant.getDeclaringClass()).get(constant.ordinal());
    }

    public static List<String> names(Class<?> type) {
        return NAMES.get(type);
    }

    /**
     * Returns the constant of that name. A name from a newer peer gives {@code UNKNOWN}, or null if there is no such
     * constant.
     */
    public static <T> @Nullable T find(Class<T> type, String name) {
        List<String> names = names(type);
        int index = names.indexOf(names.contains(name) ? name : "unknown");
        return index < 0 ? null : type.getEnumConstants()[index];
    }
}
