package io.skep.builder.dockerfile;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** The flags of one instruction, validated against those that it supports. */
final class InstructionFlags {
    private final Map<String, List<String>> values = new HashMap<>();
    private final Instruction instruction;

    /**
     * Parses an instruction's flags.
     *
     * @param texts the names of string flags
     * @param switches the names of boolean flags
     * @param lists the names of repeatable flags
     */
    InstructionFlags(Instruction instruction, Set<String> texts, Set<String> switches, Set<String> lists) {
        this.instruction = instruction;
        for (String flag : instruction.flags()) {
            int equals = flag.indexOf('=');
            String name = flag.substring(2, equals < 0 ? flag.length() : equals);
            boolean isSwitch = switches.contains(name);
            if (!isSwitch && !texts.contains(name) && !lists.contains(name)) {
                List<String> known = new ArrayList<>(texts);
                known.addAll(switches);
                known.addAll(lists);
                known.sort(null);
                throw error("unknown flag: --" + name + SpellingSuggestion.of(name, known));
            }
            if (equals < 0 && !isSwitch) {
                throw error("missing a value on flag: --" + name);
            }
            String value = equals < 0 ? "true" : flag.substring(equals + 1);
            if (isSwitch && !value.equals("true") && !value.equals("false")) {
                throw error("expecting boolean value for flag --" + name + ", not: " + value);
            }
            List<String> given = values.computeIfAbsent(name, each -> new ArrayList<>());
            if (!given.isEmpty() && !lists.contains(name)) {
                throw error("duplicate flag specified: --" + name);
            }
            given.add(value);
        }
    }

    /** Rejects any flag, for instructions that support none. */
    static void requireNone(Instruction instruction) {
        var _ = new InstructionFlags(instruction, Set.of(), Set.of(), Set.of());
    }

    private DockerfileException error(String text) {
        return DockerfileException.at(instruction, text);
    }

    String get(String name) {
        return list(name).stream().findFirst().orElse("");
    }

    Optional<String> optional(String name) {
        return list(name).stream().findFirst();
    }

    List<String> list(String name) {
        return values.getOrDefault(name, List.of());
    }

    boolean isEnabled(String name) {
        return get(name).equals("true");
    }

    /** Returns null if the flag is absent. */
    @Nullable
    Boolean optionalBoolean(String name) {
        return values.containsKey(name) ? isEnabled(name) : null;
    }
}
