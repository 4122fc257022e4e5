package io.skep.property;

import java.lang.reflect.Array;
import java.lang.reflect.Method;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.InvocationInterceptor;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;
import org.junit.jupiter.api.extension.ReflectiveInvocationContext;
import org.junit.platform.commons.support.ReflectionSupport;
import org.opentest4j.TestAbortedException;

/** The JUnit extension that runs the tries of a {@link Property}, and reports the first that fails. */
final class PropertyRunner implements ParameterResolver, InvocationInterceptor {
    private static final int MAX_DISCARDS_PER_TRY = 5;
    private static final int MAX_ARGUMENT_CHARACTERS = 2000;

    @Override
    public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
        return parameter.getDeclaringExecutable().isAnnotationPresent(Property.class);
    }

    /** Returns zero or null, for JUnit's own invocation, which is skipped. */
    @Override
    public @Nullable Object resolveParameter(ParameterContext parameter, ExtensionContext context) {
        return Array.get(Array.newInstance(parameter.getParameter().getType(), 1), 0);
    }

    @Override
    public void interceptTestMethod(
            Invocation<@Nullable Void> invocation, ReflectiveInvocationContext<Method> call, ExtensionContext context) {
        invocation.skip();
        Method method = call.getExecutable();
        Object test = context.getRequiredTestInstance();
        long seed = context.getConfigurationParameter(Property.SEED)
                .map(Long::valueOf)
                .orElse(1L);
        int factor = context.getConfigurationParameter(Property.FACTOR)
                .map(Integer::valueOf)
                .orElse(1);
        if (factor < 1) {
            throw new IllegalArgumentException("invalid " + Property.FACTOR + ": expected at least 1");
        }
        int tries =
                Math.multiplyExact(factor, method.getAnnotation(Property.class).tries());
        List<Generator<?>> generators = Arrays.stream(method.getParameters())
                .<Generator<?>>map(parameter -> ParameterGenerators.of(parameter, test))
                .toList();
        // With the name, so that properties which share a generator get different values.
        SplittableRandom seeds = new SplittableRandom(seed + method.getName().hashCode());
        int passed = 0;
        int discarded = 0;
        while (passed < tries) {
            long trySeed = seeds.nextLong();
            Object[] arguments = arguments(generators, trySeed);
            try {
                ReflectionSupport.invokeMethod(method, test, arguments);
                passed++;
            } catch (TestAbortedException e) {
                if (++discarded > MAX_DISCARDS_PER_TRY * tries) {
                    throw new AssertionError("the assumptions reject most arguments; narrow the generators", e);
                }
            } catch (Throwable e) {
                // The arguments are generated again, because the test may have changed them.
                throw new AssertionError(
                        "try %d failed; replay it with -D%s=%d -D%s=%d%n%s%s"
                                .formatted(
                                        passed + 1,
                                        Property.SEED,
                                        seed,
                                        Property.FACTOR,
                                        factor,
                                        describe(method, arguments(generators, trySeed)),
                                        e),
                        e);
            }
        }
    }

    private static Object[] arguments(List<Generator<?>> generators, long seed) {
        Random random = new Random(seed);
        return generators.stream().map(generator -> generator.next(random)).toArray();
    }

    private static String describe(Method method, Object[] arguments) {
        StringBuilder lines = new StringBuilder();
        for (int i = 0; i < arguments.length; i++) {
            String text = text(arguments[i]);
            lines.append("  %s = %s%n"
                    .formatted(
                            method.getParameters()[i].getName(),
                            text.length() > MAX_ARGUMENT_CHARACTERS
                                    ? text.substring(0, MAX_ARGUMENT_CHARACTERS) + "..."
                                    : text));
        }
        return lines.toString();
    }

    private static String text(Object value) {
        return switch (value) {
            case byte[] bytes -> "0x" + HexFormat.of().formatHex(bytes);
            case List<?> list ->
                list.stream().map(PropertyRunner::text).toList().toString();
            case String string -> '"' + escape(string) + '"';
            default -> escape(value.toString());
        };
    }

    private static String escape(String text) {
        return text.chars()
                .mapToObj(code -> code >= ' ' && code <= '~' ? Character.toString(code) : "\\u%04x".formatted(code))
                .collect(Collectors.joining());
    }
}
