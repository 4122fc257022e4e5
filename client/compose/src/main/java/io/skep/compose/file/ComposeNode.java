package io.skep.compose.file;

import io.skep.common.text.GoDuration;
import io.skep.yaml.YamlPosition;
import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * An immutable, validated value of a Compose file, with its position. A missing key is a node too, which reads as
 * empty. Sizes are in bytes and durations in nanoseconds.
 */
public final class ComposeNode {
    /** How a value combines with the value from an earlier file. */
    enum Effect {
        MERGE,
        OVERRIDE,
        RESET
    }

    final ComposeKey key;
    final Effect effect;
    private final String path;
    private final YamlPosition position;
    private final @Nullable Object value;

    /** @param value a String, Boolean, Long or BigDecimal, or a List or Map of nodes */
    ComposeNode(ComposeKey key, String path, YamlPosition position, @Nullable Object value) {
        this(key, path, position, value, Effect.MERGE);
    }

    private ComposeNode(ComposeKey key, String path, YamlPosition position, @Nullable Object value, Effect effect) {
        this.key = key;
        this.path = path;
        this.position = position;
        this.value = value;
        this.effect = effect;
    }

    /** Returns the key path, such as {@code services.web.ports.target}, without list indexes. */
    public String path() {
        return path;
    }

    public YamlPosition position() {
        return position;
    }

    public boolean isPresent() {
        return value != null;
    }

    /** Whether the value is present, not empty and not false. */
    public boolean isSet() {
        return switch (value) {
            case null -> false;
            case Boolean flag -> flag;
            case String text -> !text.isEmpty();
            case List<?> list -> !list.isEmpty();
            case Map<?, ?> _ -> !members().isEmpty();
            default -> true;
        };
    }

    public ComposeNode get(String name) {
        ComposeNode member = allMembers().get(name);
        return member != null && member.effect != Effect.RESET
                ? member
                : new ComposeNode(key.accepted.getOrDefault(name, ComposeKey.ITEM), join(path, name), position, null);
    }

    /** Returns this node if it is present, and otherwise the other. */
    public ComposeNode or(ComposeNode other) {
        return isPresent() ? this : other;
    }

    public String text() {
        return value instanceof String text ? text : "";
    }

    public boolean flag() {
        return value instanceof Boolean flag && flag;
    }

    public long number() {
        return value instanceof Long number ? number : 0;
    }

    public BigDecimal decimal() {
        return value instanceof BigDecimal number ? number : BigDecimal.ZERO;
    }

    @SuppressWarnings("unchecked")
    public List<ComposeNode> items() {
        return value instanceof List<?> items ? (List<ComposeNode>) items : List.of();
    }

    public List<String> texts() {
        return items().stream().map(ComposeNode::text).toList();
    }

    /** Returns a modifiable copy of the members, in the order of the files. */
    public Map<String, ComposeNode> members() {
        Map<String, ComposeNode> members = new LinkedHashMap<>(allMembers());
        members.values().removeIf(member -> member.effect == Effect.RESET);
        return members;
    }

    /** Returns a modifiable copy of the members as texts. */
    public Map<String, String> pairs() {
        Map<String, String> pairs = new LinkedHashMap<>();
        members().forEach((name, member) -> pairs.put(name, member.text()));
        return pairs;
    }

    /**
     * Converts the value to maps, lists and scalars that parse back to the same value. Applies {@code texts} to each
     * string.
     */
    public @Nullable Object plain(UnaryOperator<String> texts) {
        return switch (value) {
            case String text -> texts.apply(text);
            case Long nanos when key.type == ComposeKey.Type.DURATION -> GoDuration.format(nanos);
            case Long mode when key.type == ComposeKey.Type.MODE -> "0" + Long.toOctalString(mode);
            case List<?> _ -> {
                List<@Nullable Object> list = new ArrayList<>();
                items().forEach(item -> list.add(item.plain(texts)));
                yield list;
            }
            case Map<?, ?> _ -> {
                Map<String, @Nullable Object> map = new LinkedHashMap<>();
                members().forEach((name, member) -> map.put(name, member.plain(texts)));
                yield map;
            }
            case null, default -> value;
        };
    }

    /** Includes the members that reset a key, which still have to be merged. */
    @SuppressWarnings("unchecked")
    Map<String, ComposeNode> allMembers() {
        return value instanceof Map<?, ?> members ? (Map<String, ComposeNode>) members : Map.of();
    }

    boolean isMapping() {
        return value instanceof Map<?, ?>;
    }

    ComposeNode withValue(@Nullable Object other) {
        return new ComposeNode(key, path, position, other, effect);
    }

    ComposeNode withEffect(Effect other) {
        return new ComposeNode(key, path, position, value, other);
    }

    ComposeNode with(String name, ComposeNode member) {
        Map<String, ComposeNode> members = new LinkedHashMap<>(allMembers());
        members.put(name, member);
        return withValue(members);
    }

    ComposeNode without(String name) {
        Map<String, ComposeNode> members = new LinkedHashMap<>(allMembers());
        members.remove(name);
        return withValue(members);
    }

    static String join(String path, String name) {
        return path.isEmpty() ? name : path + "." + name;
    }
}
