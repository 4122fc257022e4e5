package io.skep.property;

import java.lang.reflect.AnnotatedArrayType;
import java.lang.reflect.AnnotatedParameterizedType;
import java.lang.reflect.AnnotatedType;
import java.lang.reflect.Method;
import java.lang.reflect.Parameter;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import org.junit.platform.commons.support.ReflectionSupport;

/** The generators for the parameters of a {@link Property}, by their types and annotations. */
final class ParameterGenerators {
    private static final int DEFAULT_MAX_LENGTH = 255;

    private ParameterGenerators() {}

    static Generator<?> of(Parameter parameter, Object test) {
        From from = parameter.getAnnotation(From.class);
        if (from == null) {
            return of(parameter.getAnnotatedType());
        }
        Method method = ReflectionSupport.findMethod(test.getClass(), from.value())
                .orElseThrow(() -> new IllegalArgumentException("generator method not found: " + from.value()));
        return (Generator<?>) Objects.requireNonNull(ReflectionSupport.invokeMethod(method, test));
    }

    private static Generator<?> of(AnnotatedType type) {
        // Java applies an annotation before an array type to its elements.
        Length length = (type instanceof AnnotatedArrayType array ? array.getAnnotatedGenericComponentType() : type)
                .getAnnotation(Length.class);
        int min = length == null ? 0 : length.min();
        int max = length == null ? DEFAULT_MAX_LENGTH : length.max();
        if (type.getType() instanceof Class<?> plain && plain.isEnum()) {
            return Generators.of(List.of(plain.getEnumConstants()));
        }
        return switch (type.getType().getTypeName().replaceFirst("<.*", "")) {
            case "boolean", "java.lang.Boolean" -> Generators.of(false, true);
            case "byte", "java.lang.Byte" -> Generators.bytes();
            case "char", "java.lang.Character" -> Generators.characters();
            case "int", "java.lang.Integer" ->
                numbers(type, Integer.MIN_VALUE, Integer.MAX_VALUE).map(Math::toIntExact);
            case "long", "java.lang.Long" -> numbers(type, Long.MIN_VALUE, Long.MAX_VALUE);
            case "byte[]" -> Generators.byteArrays(min, max);
            case "java.lang.String" -> Generators.characters().joined(min, max);
            case "java.util.Random" -> random -> new Random(random.nextLong());
            case "java.util.List" ->
                of(((AnnotatedParameterizedType) type).getAnnotatedActualTypeArguments()[0])
                        .lists(min, max);
            default -> throw new IllegalArgumentException("no generator for " + type + "; name one with @From");
        };
    }

    private static Generator<Long> numbers(AnnotatedType type, long min, long max) {
        Between bounds = type.getAnnotation(Between.class);
        return bounds == null ? Generators.longs(min, max) : Generators.longs(bounds.min(), bounds.max());
    }
}
