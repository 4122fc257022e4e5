package io.skep.store;

import com.google.protobuf.Message;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * An immutable table of all objects of one kind. Updates return a new table that shares structure with it.
 *
 * @param <T> the message type of its objects
 */
public final class ObjectTable<T extends Message> {
    private final Kind<T> kind;
    private final HashTrie<T> byId;
    private final HashTrie<String> idByName;

    /** Applied lazily, so that the cost depends on the objects read and not on the size of the table. */
    private final ClusterState.@Nullable View view;

    /** The filtered values, computed on first use. Racing threads compute equal lists. */
    private volatile @Nullable List<T> shown;

    private ObjectTable(Kind<T> kind, HashTrie<T> byId, HashTrie<String> idByName, ClusterState.@Nullable View view) {
        this.view = view;
        this.kind = kind;
        this.byId = byId;
        this.idByName = idByName;
    }

    static <T extends Message> ObjectTable<T> empty(Kind<T> kind) {
        return new ObjectTable<>(kind, HashTrie.empty(), HashTrie.empty(), null);
    }

    ObjectTable<T> filteredBy(ClusterState.View viewer) {
        if (view != null) {
            throw new IllegalStateException(
                    "views cannot be nested: the second would expose objects that the first hides");
        }
        return new ObjectTable<>(kind, byId, idByName, viewer);
    }

    public boolean isUnfiltered() {
        return view == null;
    }

    public @Nullable T get(String id) {
        T object = byId.get(id);
        return object == null || view == null ? object : view.filter(kind, object);
    }

    /** Returns the objects in an unspecified but deterministic order. */
    public Collection<T> values() {
        ClusterState.View viewer = view;
        if (viewer == null) {
            return byId.values();
        }
        List<T> known = shown;
        if (known == null) {
            known = byId.values().stream()
                    .map(object -> viewer.filter(kind, object))
                    .filter(Objects::nonNull)
                    .toList();
            shown = known;
        }
        return known;
    }

    public int size() {
        return view == null ? byId.size() : values().size();
    }

    /** Looks up an object by name, ignoring case as SwarmKit's store indexes do. */
    public @Nullable T byName(String name) {
        String id = idByName.get(name.toLowerCase(Locale.ROOT));
        return id == null ? null : get(id);
    }

    /** Returns the objects whose ID starts with the prefix, sorted by ID. */
    public List<T> withIdPrefix(String prefix) {
        List<T> found = new ArrayList<>();
        for (T object : values()) {
            if (kind.id(object).startsWith(prefix)) {
                found.add(object);
            }
        }
        found.sort((a, b) -> kind.id(a).compareTo(kind.id(b)));
        return found;
    }

    ObjectTable<T> with(T object) {
        String id = kind.id(object);
        T before = byId.get(id);
        HashTrie<String> names = idByName;
        String name = kind.name(object).toLowerCase(Locale.ROOT);
        String nameBefore = before == null ? name : kind.name(before).toLowerCase(Locale.ROOT);
        // Another object may have taken the name already.
        if (!nameBefore.equals(name) && id.equals(names.get(nameBefore))) {
            names = names.without(nameBefore);
        }
        if (!name.isEmpty() && !id.equals(names.get(name))) {
            names = names.with(name, id);
        }
        return new ObjectTable<>(kind, byId.with(id, object), names, view);
    }

    ObjectTable<T> without(String id) {
        T before = byId.get(id);
        if (before == null) {
            return this;
        }
        String name = kind.name(before).toLowerCase(Locale.ROOT);
        HashTrie<String> names = id.equals(idByName.get(name)) ? idByName.without(name) : idByName;
        return new ObjectTable<>(kind, byId.without(id), names, view);
    }
}
