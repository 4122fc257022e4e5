package io.skep.store;

import com.google.protobuf.Message;
import org.jspecify.annotations.Nullable;

/**
 * The creation (no before), update or removal (no after) of one object.
 *
 * @param kind the kind of the object
 * @param before the object as it was
 * @param after the object as it is now
 */
public record Event<T extends Message>(
        Kind<T> kind, @Nullable T before, @Nullable T after) {
    public Event {
        if (before == null && after == null) {
            throw new IllegalArgumentException("an event requires a before or an after object");
        }
    }

    /** Returns the new object or, for a removal, its last version. */
    public T object() {
        T object = after != null ? after : before;
        if (object == null) {
            throw new IllegalStateException("event has no object");
        }
        return object;
    }

    public String id() {
        return kind.id(object());
    }

    /** Returns this event if it is of that kind, and null otherwise. */
    @SuppressWarnings("unchecked")
    public <S extends Message> @Nullable Event<S> as(Kind<S> wanted) {
        return kind == wanted ? (Event<S>) this : null;
    }
}
