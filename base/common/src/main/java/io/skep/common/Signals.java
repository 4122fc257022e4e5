package io.skep.common;

import java.lang.reflect.Proxy;

/**
 * Installs signal handlers. The JDK offers them only through {@code sun.misc.Signal} (module jdk.unsupported), which
 * causes a compiler warning that cannot be suppressed, so it is called by reflection.
 */
public final class Signals {
    /** Restores the previous handler. */
    public interface Registration extends AutoCloseable {
        @Override
        void close();
    }

    private interface HandlerFactory {
        Object create(Class<?> type) throws ReflectiveOperationException;
    }

    private Signals() {}

    /** Installs a handler, which runs on its own thread. Does nothing if the platform lacks the signal. */
    public static Registration handle(String name, Runnable handler) {
        return install(
                name,
                type -> Proxy.newProxyInstance(Signals.class.getClassLoader(), new Class<?>[] {type}, (_, _, _) -> {
                    handler.run();
                    return null;
                }));
    }

    private static Registration install(String name, HandlerFactory handler) {
        try {
            Class<?> signal = Class.forName("sun.misc.Signal");
            Class<?> type = Class.forName("sun.misc.SignalHandler");
            Object previous = signal.getMethod("handle", signal, type)
                    .invoke(null, signal.getConstructor(String.class).newInstance(name), handler.create(type));
            return () -> install(name, _ -> previous);
        } catch (ReflectiveOperationException e) {
            if (e.getCause() instanceof IllegalArgumentException) {
                return () -> {};
            }
            throw new IllegalStateException("failed to install a handler for signal " + name, e);
        }
    }
}
