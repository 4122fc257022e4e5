package io.skep.daemon;

import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;

/**
 * Installs signal handlers. The JDK offers them only through {@code sun.misc.Signal} (module jdk.unsupported), which
 * causes a compiler warning that cannot be suppressed, so it is called by reflection.
 */
final class Signals {
    private Signals() {}

    /** Installs a handler, which runs on its own thread. Does nothing if the platform lacks the signal. */
    static void handle(String name, Runnable handler) {
        try {
            Class<?> signal = Class.forName("sun.misc.Signal");
            Class<?> signalHandler = Class.forName("sun.misc.SignalHandler");
            Object adapter = Proxy.newProxyInstance(
                    Signals.class.getClassLoader(), new Class<?>[] {signalHandler}, (proxy, method, arguments) -> {
                        handler.run();
                        return null;
                    });
            signal.getMethod("handle", signal, signalHandler)
                    .invoke(null, signal.getConstructor(String.class).newInstance(name), adapter);
        } catch (InvocationTargetException e) {
            if (!(e.getCause() instanceof IllegalArgumentException)) {
                throw new IllegalStateException("failed to install a handler for signal " + name, e);
            }
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException("failed to install a handler for signal " + name, e);
        }
    }
}
