package io.skep.build.dockerfile;

import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;

/** Applies the lint rules that need only the text of a Dockerfile. */
public final class Check {
    private static final Pattern SECRET = Pattern.compile(
            "(?:.*_)?(?:apikey|auth|credentials?|key|password|pword|passwd|secret|token)(?:_.*)?",
            Pattern.CASE_INSENSITIVE);
    private static final Pattern PUBLIC = Pattern.compile("(?:.*_)?public(?:_.*)?", Pattern.CASE_INSENSITIVE);
    private static final Set<String> RESERVED = Set.of("scratch", "context");
    private static final Set<String> ONCE = Set.of("CMD", "ENTRYPOINT", "HEALTHCHECK");

    private final List<String> lines;
    private final List<Instruction> instructions;
    private final Warnings warnings;
    private final int directiveCount;

    private Check(Dockerfile file, Warnings warnings) {
        this.lines = List.of(file.text().split("\n", -1));
        this.instructions = Reader.read(file.text()).instructions();
        this.directiveCount = file.directives().size();
        this.warnings = warnings;
    }

    /** Adds what the text shows. */
    public static void text(Dockerfile file, Warnings warnings) {
        Check check = new Check(file, warnings);
        check.casing();
        check.instructions();
    }

    /** Whether the name of a variable says that its value is to be kept secret. */
    public static boolean namesSecret(String name) {
        return SECRET.matcher(name).matches() && !PUBLIC.matcher(name).matches();
    }

    private void warn(Rule rule, Lines where, String detail) {
        warnings.add(rule, where, detail);
    }

    /** The last comment before a definition is to begin with one of the names that are defined. */
    private void description(Instruction definition, List<String> names) {
        int before = definition.lines().first() - 2;
        while (before >= 0 && lines.get(before).isBlank()) {
            before--;
        }
        String line = before < directiveCount ? "" : lines.get(before).strip();
        if (line.length() > 1
                && line.startsWith("#")
                && !names.contains(line.substring(1).strip().split(" ", 2)[0])) {
            warn(
                    Rule.INVALID_DEFINITION_DESCRIPTION,
                    definition.lines(),
                    "Comment for " + definition.keyword() + " should follow the format: `# "
                            + (names.size() == 1 ? names.getFirst() : "<arg_key>") + " <description>`");
        }
    }

    /** Returns the first word as it is written. */
    private String written(Instruction instruction) {
        String line =
                lines.get(instruction.lines().first() - 1).replace("\uFEFF", "").stripLeading();
        int length = instruction.keyword().length();
        return line.length() < length ? instruction.keyword() : line.substring(0, length);
    }

    private static boolean isLower(String word) {
        return word.equals(word.toLowerCase(Locale.ROOT));
    }

    private static boolean isUpper(String word) {
        return word.equals(word.toUpperCase(Locale.ROOT));
    }

    private void casing() {
        long lower =
                instructions.stream().filter(each -> isLower(written(each))).count();
        long upper =
                instructions.stream().filter(each -> isUpper(written(each))).count();
        for (Instruction each : instructions) {
            String word = written(each);
            if (lower > upper ? !isLower(word) : !isUpper(word)) {
                warn(
                        Rule.CONSISTENT_INSTRUCTION_CASING,
                        each.lines(),
                        "Command '" + word + "' should match the case of the command majority ("
                                + (lower > upper ? "lowercase" : "uppercase") + ")");
            }
            if (each.heredocs().isEmpty()) {
                for (int line = each.lines().first(); line < each.lines().last(); line++) {
                    if (lines.get(line - 1).isBlank()) {
                        warn(
                                Rule.NO_EMPTY_CONTINUATION,
                                new Lines(each.lines().last(), each.lines().last()),
                                "Empty continuation line");
                        break;
                    }
                }
            }
        }
    }

    /** The instructions seen so far in a stage. */
    private static final class Said {
        final Map<String, Lines> once = new HashMap<>();
        boolean folder;
        boolean shell;
    }

    private void instructions() {
        Map<String, Said> stages = new HashMap<>();
        Said said = new Said();
        for (Instruction each : instructions) {
            String keyword = each.keyword();
            if (keyword.equals("FROM")) {
                said = from(each, stages);
                continue;
            }
            Lines before = ONCE.contains(keyword) ? said.once.put(keyword, each.lines()) : null;
            if (before != null) {
                // It is the earlier one that has no effect.
                warn(
                        Rule.MULTIPLE_INSTRUCTIONS_DISALLOWED,
                        before,
                        "Multiple " + keyword
                                + " instructions should not be used in the same stage because only the last one will be"
                                + " used");
            }
            switch (keyword) {
                case "SHELL" -> said.shell = true;
                case "WORKDIR" -> {
                    if (!said.folder
                            && !each.rest().startsWith("/")
                            && !each.rest().startsWith("$")) {
                        warn(
                                Rule.WORKDIR_RELATIVE_PATH,
                                each.lines(),
                                "Relative workdir \"" + each.rest()
                                        + "\" can have unexpected results if the base image changes");
                    }
                    said.folder = true;
                }
                case "MAINTAINER" ->
                    warn(
                            Rule.MAINTAINER_DEPRECATED,
                            each.lines(),
                            "Maintainer instruction is deprecated in favor of using label");
                case "CMD", "ENTRYPOINT" -> {
                    if (!said.shell && TextArray.parse(each.rest()).isEmpty()) {
                        warn(
                                Rule.JSON_ARGS_RECOMMENDED,
                                each.lines(),
                                "JSON arguments recommended for " + keyword
                                        + " to prevent unintended behavior related to OS signals");
                    }
                }
                case "ENV", "LABEL", "ARG" -> values(each);
                default -> {
                    // There is nothing to say of the others.
                }
            }
        }
    }

    private void values(Instruction instruction) {
        String keyword = instruction.keyword();
        String first = Words.plain(instruction.rest()).getFirst();
        boolean legacy = !keyword.equals("ARG") && first.indexOf('=') < 0;
        if (legacy) {
            warn(
                    Rule.LEGACY_KEY_VALUE_FORMAT,
                    instruction.lines(),
                    "\"" + keyword + " key=value\" should be used instead of legacy \"" + keyword
                            + " key value\" format");
        }
        if (keyword.equals("LABEL")) {
            return;
        }
        List<String> words = legacy ? List.of(first) : Words.split(instruction.rest(), '\\');
        List<String> names = words.stream().map(word -> word.split("=", 2)[0]).toList();
        if (keyword.equals("ARG")) {
            description(instruction, names);
        }
        for (String name : names) {
            if (namesSecret(name)) {
                warn(
                        Rule.SECRETS_USED_IN_ARG_OR_ENV,
                        instruction.lines(),
                        "Do not use ARG or ENV instructions for sensitive data (" + keyword + " \"" + name + "\")");
            }
        }
    }

    private Said from(Instruction from, Map<String, Said> stages) {
        List<String> words = Words.plain(from.rest());
        Said said = new Said();
        Said base = stages.get(words.getFirst().toLowerCase(Locale.ROOT));
        if (base != null) {
            said.folder = base.folder;
            said.shell = base.shell;
        }
        String name = words.size() == 3 ? words.get(2) : "";
        if (!name.isEmpty()) {
            named(from, words.get(1), name, stages);
            description(from, List.of(name.toLowerCase(Locale.ROOT)));
            stages.put(name.toLowerCase(Locale.ROOT), said);
        }
        for (String flag : from.flags()) {
            String platform = flag.substring(flag.indexOf('=') + 1);
            if (platform.equals("$TARGETPLATFORM") || platform.equals("${TARGETPLATFORM}")) {
                warn(
                        Rule.REDUNDANT_TARGET_PLATFORM,
                        from.lines(),
                        "Setting platform to predefined " + platform
                                + " in FROM is redundant as this is the default behavior");
            } else if (platform.indexOf('$') < 0
                    && List.of(platform.split("/", -1)).stream()
                            .noneMatch(part -> name.toLowerCase(Locale.ROOT).contains(part))) {
                warn(
                        Rule.FROM_PLATFORM_FLAG_CONST_DISALLOWED,
                        from.lines(),
                        "FROM --platform flag should not use constant value \"" + platform + "\"");
            }
        }
        return said;
    }

    private void named(Instruction from, String as, String name, Map<String, Said> stages) {
        if (isLower(written(from)) != isLower(as)) {
            warn(
                    Rule.FROM_AS_CASING,
                    from.lines(),
                    "'" + as + "' and '" + written(from) + "' keywords' casing do not match");
        }
        if (!isLower(name)) {
            warn(Rule.STAGE_NAME_CASING, from.lines(), "Stage name '" + name + "' should be lowercase");
        }
        String lower = name.toLowerCase(Locale.ROOT);
        if (RESERVED.contains(lower)) {
            warn(
                    Rule.RESERVED_STAGE_NAME,
                    from.lines(),
                    "Stage name should not use the same name as reserved stage \"" + name + "\"");
        }
        if (stages.containsKey(lower)) {
            warn(
                    Rule.DUPLICATE_STAGE_NAME,
                    from.lines(),
                    "Duplicate stage name \"" + name + "\", stage names should be unique");
        }
    }
}
