package io.skep.builder.plan;

import io.skep.builder.dockerfile.Dockerfile;
import io.skep.builder.dockerfile.DockerfileCommand;
import io.skep.builder.dockerfile.LineRange;
import io.skep.builder.dockerfile.LintRule;
import io.skep.builder.dockerfile.LintWarnings;
import io.skep.builder.dockerfile.PathPatterns;
import io.skep.builder.dockerfile.ShellExpansion;
import io.skep.builder.dockerfile.SpellingSuggestion;
import io.skep.builder.dockerfile.Stage;
import io.skep.engine.file.ConfinedRoot;
import io.skep.image.oci.OciPlatform;
import io.skep.image.oci.Reference;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/** Applies the lint rules that need variable values or the build context, during planning. */
public final class PlanLinter {
    private final LintWarnings warnings;
    private final PathPatterns ignored;

    /** @param ignored the .dockerignore patterns */
    public PlanLinter(LintWarnings warnings, List<String> ignored) {
        this.warnings = warnings;
        this.ignored = new PathPatterns(warnings.isEnabled(LintRule.COPY_IGNORED_FILE) ? ignored : List.of());
    }

    /** Checks every FROM instruction, expanded with the default values of the build arguments. */
    void checkBaseNames(Dockerfile file, Map<String, String> predefined) {
        Map<String, String> defaults = new LinkedHashMap<>(predefined);
        for (DockerfileCommand.Arg arg : file.globals()) {
            for (DockerfileCommand.KeyValue pair : arg.pairs()) {
                if (pair.value() == null) {
                    defaults.putIfAbsent(pair.name(), "");
                } else {
                    defaults.put(pair.name(), expand(pair.text(), file, defaults, LineRange.NONE));
                }
            }
        }
        for (Stage stage : file.stages()) {
            var _ = expand(stage.platform(), file, defaults, stage.lines());
            if (stage.base().indexOf('$') >= 0
                    && !isImageReference(expand(stage.base(), file, defaults, stage.lines()))) {
                warnings.add(
                        LintRule.INVALID_DEFAULT_ARG_IN_FROM,
                        stage.lines(),
                        "Default value for ARG " + stage.base() + " results in empty or invalid base image name");
            }
        }
    }

    private String expand(String text, Dockerfile file, Map<String, String> defaults, LineRange lines) {
        try {
            return ShellExpansion.expandWord(text, file.escape(), name -> {
                if (!defaults.containsKey(name) && warnings.isEnabled(LintRule.UNDEFINED_ARG_IN_FROM)) {
                    warnings.add(
                            LintRule.UNDEFINED_ARG_IN_FROM,
                            lines,
                            "FROM argument '" + name + "' is not declared"
                                    + SpellingSuggestion.ofVariable(name, defaults.keySet(), ""));
                }
                return defaults.get(name);
            });
        } catch (IllegalArgumentException e) {
            // The planner reports the error if it also occurs with the actual build arguments.
            return "";
        }
    }

    private static boolean isImageReference(String name) {
        try {
            var _ = Reference.parse(name);
            return true;
        } catch (IllegalArgumentException e) {
            return false;
        }
    }

    void checkPlatform(String name, BaseImage image, String wanted, LineRange lines) {
        if (!warnings.isEnabled(LintRule.INVALID_BASE_IMAGE_PLATFORM)) {
            return;
        }
        OciPlatform expected = OciPlatform.parse(wanted);
        OciPlatform found = BaseImage.platform(image.config());
        if (!found.os().equals(expected.os()) || !found.architecture().equals(expected.architecture())) {
            warnings.add(
                    LintRule.INVALID_BASE_IMAGE_PLATFORM,
                    lines,
                    "Base image " + name + " was pulled with platform \"" + found + "\", expected \"" + expected
                            + "\" for current build");
        }
    }

    void reportUndefined(String name, Collection<String> defined, LineRange lines) {
        if (warnings.isEnabled(LintRule.UNDEFINED_VAR)) {
            warnings.add(
                    LintRule.UNDEFINED_VAR,
                    lines,
                    "Usage of undefined variable '$" + name + "'" + SpellingSuggestion.ofVariable(name, defined, "$"));
        }
    }

    void checkExpose(String port, LineRange lines) {
        if (port.indexOf(':') >= 0) {
            warnings.add(
                    LintRule.EXPOSE_INVALID_FORMAT,
                    lines,
                    "EXPOSE instruction should not define an IP address or host-port mapping, found '" + port + "'");
        }
        String protocol = port.indexOf('/') < 0 ? "" : port.substring(port.indexOf('/'));
        if (!protocol.equals(protocol.toLowerCase(Locale.ROOT))) {
            warnings.add(
                    LintRule.EXPOSE_PROTO_CASING,
                    lines,
                    "Defined protocol '" + port + "' in EXPOSE instruction should be lowercase");
        }
    }

    /** Warns if .dockerignore excludes a source. As in Docker, absolute paths are not checked. */
    void checkCopySource(DockerfileCommand.Copy copy, String source, LineRange lines) {
        if (!source.startsWith("/") && ignored.matchesPath(ConfinedRoot.clean(source))) {
            warnings.add(
                    LintRule.COPY_IGNORED_FILE,
                    lines,
                    "Attempting to " + (copy.add() ? "Add" : "Copy") + " file \"" + source
                            + "\" that is excluded by .dockerignore");
        }
    }
}
