package io.skep.engine.log;

import io.skep.common.EngineException;
import io.skep.common.template.Template;
import io.skep.engine.record.Config;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.LogConfig;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.regex.PatternSyntaxException;

/**
 * The metadata that is logged with each line of a container.
 *
 * @param tag identifies the container in a shared log; empty if none was set and the driver has no default
 * @param attributes the selected labels and environment variables of the container
 */
record LogDetails(String tag, Map<String, String> attributes) {
    private static final int SHORT_ID = 12;

    /** The default tag for drivers that mix the logs of several containers. */
    static final String DEFAULT_TAG = "{{.ID}}";

    /**
     * Resolves the tag and attributes from the container's log options.
     *
     * @param defaultTag empty for none
     * @throws EngineException INVALID if the tag or a pattern is malformed
     */
    static LogDetails of(ContainerRecord container, String defaultTag) {
        LogConfig log = container.getHostConfig().getLogConfig();
        Config config = container.getConfig();
        Map<String, String> variables = new TreeMap<>();
        for (String each : config.getEnvList()) {
            int equals = each.indexOf('=');
            if (equals >= 0) {
                variables.put(each.substring(0, equals), each.substring(equals + 1));
            }
        }
        Map<String, String> attributes = new TreeMap<>();
        choose(log, "labels", config.getLabelsMap(), attributes);
        choose(log, "env", variables, attributes);
        String wanted = log.getConfigOrDefault("tag", "");
        return new LogDetails(
                tag(wanted.isEmpty() ? defaultTag : wanted, container, attributes), Map.copyOf(attributes));
    }

    /** Copies the entries whose keys are listed in an option or match its {@code -regex} variant. */
    private static void choose(LogConfig log, String option, Map<String, String> from, Map<String, String> to) {
        for (String name : log.getConfigOrDefault(option, "").split(",", -1)) {
            String value = from.get(name);
            if (value != null) {
                to.put(name, value);
            }
        }
        String pattern = log.getConfigOrDefault(option + "-regex", "");
        if (pattern.isEmpty()) {
            return;
        }
        try {
            Pattern compiled = Pattern.compile(pattern);
            from.forEach((name, value) -> {
                if (compiled.matcher(name).find()) {
                    to.put(name, value);
                }
            });
        } catch (PatternSyntaxException e) {
            throw EngineException.invalid("error parsing regexp of log opt " + option + "-regex: " + e.getMessage());
        }
    }

    private static String tag(String template, ContainerRecord container, Map<String, String> attributes) {
        if (!template.contains("{{")) {
            return template;
        }
        Config config = container.getConfig();
        List<String> command = new ArrayList<>(config.getEntrypointList());
        command.addAll(config.getCmdList());
        String image = container.getImageId();
        try {
            return Template.expand(
                    template,
                    Map.ofEntries(
                            Map.entry("ID", shortId(container.getId())),
                            Map.entry("FullID", container.getId()),
                            Map.entry("ContainerID", container.getId()),
                            Map.entry("Name", container.getName()),
                            Map.entry("ContainerName", "/" + container.getName()),
                            Map.entry("ImageID", shortId(image.substring(image.indexOf(':') + 1))),
                            Map.entry("ImageFullID", image),
                            Map.entry("ContainerImageID", image),
                            Map.entry("ImageName", config.getImage()),
                            Map.entry("ContainerImageName", config.getImage()),
                            Map.entry("Command", String.join(" ", command)),
                            Map.entry("DaemonName", "docker"),
                            Map.entry("ContainerLabels", config.getLabelsMap()),
                            Map.entry("ExtraAttributes", attributes)),
                    Map.of());
        } catch (EngineException e) {
            throw EngineException.invalid("log opt tag: " + e.text());
        }
    }

    static String shortId(String id) {
        return id.length() > SHORT_ID ? id.substring(0, SHORT_ID) : id;
    }
}
