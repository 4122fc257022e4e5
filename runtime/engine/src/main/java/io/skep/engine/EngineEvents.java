package io.skep.engine;

import io.skep.common.EngineEvent;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;

/** Publishes engine events to listeners, which must not block. */
public final class EngineEvents {
    private final List<Consumer<EngineEvent>> listeners = new CopyOnWriteArrayList<>();

    /** Ends the calls of a listener. */
    public interface Listening extends AutoCloseable {
        @Override
        void close();
    }

    /** Calls the listener for each event from now on, until the returned object is closed. */
    public Listening listen(Consumer<EngineEvent> listener) {
        listeners.add(listener);
        return () -> listeners.remove(listener);
    }

    public void publish(EngineEvent event) {
        listeners.forEach(each -> each.accept(event));
    }
}
