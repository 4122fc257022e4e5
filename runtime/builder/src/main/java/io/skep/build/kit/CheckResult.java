package io.skep.build.kit;

import com.google.protobuf.ByteString;
import io.skep.build.BaseImages;
import io.skep.build.BuildException;
import io.skep.build.PlanCheck;
import io.skep.build.Planner;
import io.skep.build.dockerfile.Check;
import io.skep.build.dockerfile.Dockerfile;
import io.skep.build.dockerfile.DockerfileException;
import io.skep.build.dockerfile.Lines;
import io.skep.build.dockerfile.Warnings;
import io.skep.image.oci.Json;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Base64;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Produces the response to {@code docker build --check}: lint warnings with their Dockerfile locations. Nothing is
 * built.
 */
final class CheckResult {
    static final String REQUEST = "frontend.lint";
    private static final String VERSION = "1.0.0";

    private CheckResult() {}

    private static Map<String, Object> place(Lines lines) {
        return Map.of("ranges", Failures.ranges(lines));
    }

    /** Checks a Dockerfile; returns the parts that clients read, by their names. */
    static Map<String, ByteString> of(String text, KitOptions options, BaseImages bases, List<String> ignored)
            throws InterruptedException {
        Warnings warnings = new Warnings("");
        BuildException failure = null;
        try {
            Dockerfile file = Dockerfile.parse(text);
            warnings = new Warnings(options.checkSettings(file));
            Check.text(file, warnings);
            Planner.checkAll(
                    file, options.request(options.platforms().getFirst()), bases, new PlanCheck(warnings, ignored));
        } catch (DockerfileException e) {
            failure = new BuildException(e.text(), e.lines());
        } catch (BuildException e) {
            failure = e;
        }
        return of(text, options.dockerfileName(), warnings, failure);
    }

    private static Map<String, ByteString> of(
            String text, String name, Warnings found, @Nullable BuildException failure) {
        Map<String, Object> result = new LinkedHashMap<>();
        List<Object> warnings = new ArrayList<>();
        StringBuilder shown = new StringBuilder();
        result.put("warnings", warnings);
        result.put(
                "sources",
                List.of(Map.of(
                        "filename",
                        name,
                        "language",
                        "Dockerfile",
                        "data",
                        Base64.getEncoder().encodeToString(text.getBytes(StandardCharsets.UTF_8)))));
        for (Warnings.Warning each : found.all()) {
            Map<String, Object> warning = new LinkedHashMap<>();
            warning.put("ruleName", each.rule().title());
            warning.put("description", each.rule().description());
            String url = each.rule().url();
            if (!url.isEmpty()) {
                warning.put("url", url);
            }
            warning.put("detail", each.detail());
            warning.put("location", place(each.lines()));
            warnings.add(warning);
            shown.append("\nWARNING: ").append(each.rule().title()).append(url.isEmpty() ? "" : " - " + url);
            shown.append('\n').append(each.detail()).append('\n');
            shown.append(name).append(':').append(each.lines().first()).append('\n');
        }
        if (failure != null) {
            result.put("buildError", Map.of("message", failure.text(), "location", place(failure.lines())));
        }
        return Map.of(
                "result.json",
                ByteString.copyFrom(Json.write(result)),
                "result.txt",
                ByteString.copyFromUtf8(shown.toString()),
                "result.statuscode",
                ByteString.copyFromUtf8(failure != null || !warnings.isEmpty() ? "1" : "0"),
                "version",
                ByteString.copyFromUtf8(VERSION));
    }
}
