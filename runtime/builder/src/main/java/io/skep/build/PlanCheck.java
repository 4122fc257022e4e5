package io.skep.build;

import io.skep.build.dockerfile.Command;
import io.skep.build.dockerfile.Dockerfile;
import io.skep.build.dockerfile.Expansion;
import io.skep.build.dockerfile.Lines;
import io.skep.build.dockerfile.PathPatterns;
import io.skep.build.dockerfile.Rule;
import io.skep.build.dockerfile.Stage;
import io.skep.build.dockerfile.Suggestion;
import io.skep.build.dockerfile.Warnings;
import io.skep.engine.file.Root;
import io.skep.image.oci.Platform;
import io.skep.image.oci.Reference;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/** Applies the lint rules that need variable values or the build context, during planning. */
public final class PlanCheck {
    private final Warnings warnings;
    private final PathPatterns ignored;

    /** Takes where warnings go, and the patterns of the .dockerignore. */
    public PlanCheck(Warnings warnings, List<String> ignored) {
        this.warnings = warnings;
        this.ignored = new PathPatterns(warnings.counts(Rule.COPY_IGNORED_FILE) ? ignored : List.of());
    }

    /** Looks at the FROM of every stage, as it reads when no argument is given. */
    void bases(Dockerfile file, Map<String, String> predefined) {
        Map<String, String> defaults = new LinkedHashMap<>(predefined);
        for (Command.Arg arg : file.globals()) {
            for (Command.Pair pair : arg.pairs()) {
                if (pair.value() == null) {
                    defaults.putIfAbsent(pair.name(), "");
                } else {
                    defaults.put(pair.name(), expand(pair.text(), file, defaults, Lines.NONE));
                }
            }
        }
        for (Stage stage : file.stages()) {
            var _ = expand(stage.platform(), file, defaults, stage.lines());
            if (stage.base().indexOf('$') >= 0 && !namesImage(expand(stage.base(), file, defaults, stage.lines()))) {
                warnings.add(
                        Rule.INVALID_DEFAULT_ARG_IN_FROM,
                        stage.lines(),
                        "Default value for ARG " + stage.base() + " results in empty or invalid base image name");
            }
        }
    }

    private String expand(String text, Dockerfile file, Map<String, String> defaults, Lines lines) {
        try {
            return Expansion.word(text, file.escape(), name -> {
                if (!defaults.containsKey(name) && warnings.counts(Rule.UNDEFINED_ARG_IN_FROM)) {
                    warnings.add(
                            Rule.UNDEFINED_ARG_IN_FROM,
                            lines,
                            "FROM argument '" + name + "' is not declared"
                                    + Suggestion.ofVariable(name, defaults.keySet(), ""));
                }
                return defaults.get(name);
            });
        } catch (IllegalArgumentException e) {
            // The plan says it, if it is so with the arguments that are given.
            return "";
        }
    }

    private static boolean namesImage(String name) {
        try {
            var _ = Reference.parse(name);
            return true;
        } catch (IllegalArgumentException e) {
            return false;
        }
    }

    void platform(String name, BaseImage image, String wanted, Lines lines) {
        if (!warnings.counts(Rule.INVALID_BASE_IMAGE_PLATFORM)) {
            return;
        }
        Platform expected = Platform.parse(wanted);
        Platform found = BaseImage.platform(image.document());
        if (!found.os().equals(expected.os()) || !found.architecture().equals(expected.architecture())) {
            warnings.add(
                    Rule.INVALID_BASE_IMAGE_PLATFORM,
                    lines,
                    "Base image " + name + " was pulled with platform \"" + found + "\", expected \"" + expected
                            + "\" for current build");
        }
    }

    void undefined(String name, Collection<String> defined, Lines lines) {
        if (warnings.counts(Rule.UNDEFINED_VAR)) {
            warnings.add(
                    Rule.UNDEFINED_VAR,
                    lines,
                    "Usage of undefined variable '$" + name + "'" + Suggestion.ofVariable(name, defined, "$"));
        }
    }

    void exposed(String port, Lines lines) {
        if (port.indexOf(':') >= 0) {
            warnings.add(
                    Rule.EXPOSE_INVALID_FORMAT,
                    lines,
                    "EXPOSE instruction should not define an IP address or host-port mapping, found '" + port + "'");
        }
        String protocol = port.indexOf('/') < 0 ? "" : port.substring(port.indexOf('/'));
        if (!protocol.equals(protocol.toLowerCase(Locale.ROOT))) {
            warnings.add(
                    Rule.EXPOSE_PROTO_CASING,
                    lines,
                    "Defined protocol '" + port + "' in EXPOSE instruction should be lowercase");
        }
    }

    /** Looks at a path of the context; as with Docker, not at one that begins with a slash. */
    void copied(Command.Copy copy, String source, Lines lines) {
        if (!source.startsWith("/") && ignored.match(Root.clean(source))) {
            warnings.add(
                    Rule.COPY_IGNORED_FILE,
                    lines,
                    "Attempting to " + (copy.add() ? "Add" : "Copy") + " file \"" + source
                            + "\" that is excluded by .dockerignore");
        }
    }
}
