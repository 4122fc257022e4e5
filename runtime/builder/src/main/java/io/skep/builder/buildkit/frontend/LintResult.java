package io.skep.builder.buildkit.frontend;

import com.google.protobuf.ByteString;
import io.skep.builder.dockerfile.Dockerfile;
import io.skep.builder.dockerfile.DockerfileException;
import io.skep.builder.dockerfile.DockerfileLinter;
import io.skep.builder.dockerfile.LineRange;
import io.skep.builder.dockerfile.LintWarnings;
import io.skep.builder.plan.BaseImageResolver;
import io.skep.builder.plan.BuildException;
import io.skep.builder.plan.PlanLinter;
import io.skep.builder.plan.Planner;
import io.skep.image.oci.OciJson;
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
public final class LintResult {
    static final String REQUEST = "frontend.lint";
    private static final String VERSION = "1.0.0";

    private LintResult() {}

    private static Map<String, Object> location(LineRange lines) {
        return Map.of("ranges", BuildKitErrors.ranges(lines));
    }

    /** Lints a Dockerfile, and returns the result metadata for the client. */
    public static Map<String, ByteString> of(
            String text, FrontendOptions options, BaseImageResolver bases, List<String> ignored)
            throws InterruptedException {
        LintWarnings warnings = new LintWarnings("");
        BuildException failure = null;
        try {
            Dockerfile file = Dockerfile.parse(text);
            warnings = new LintWarnings(options.checkSettings(file));
            DockerfileLinter.lint(file, warnings);
            Planner.checkAll(
                    file, options.request(options.platforms().getFirst()), bases, new PlanLinter(warnings, ignored));
        } catch (DockerfileException e) {
            failure = new BuildException(e.message(), e.lines());
        } catch (BuildException e) {
            failure = e;
        }
        return of(text, options.dockerfileName(), warnings, failure);
    }

    private static Map<String, ByteString> of(
            String text, String name, LintWarnings found, @Nullable BuildException failure) {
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
        for (LintWarnings.Warning each : found.all()) {
            Map<String, Object> warning = new LinkedHashMap<>();
            warning.put("ruleName", each.rule().title());
            warning.put("description", each.rule().description());
            String url = each.rule().url();
            if (!url.isEmpty()) {
                warning.put("url", url);
            }
            warning.put("detail", each.detail());
            warning.put("location", location(each.lines()));
            warnings.add(warning);
            shown.append("\nWARNING: ").append(each.rule().title()).append(url.isEmpty() ? "" : " - " + url);
            shown.append('\n').append(each.detail()).append('\n');
            shown.append(name).append(':').append(each.lines().first()).append('\n');
        }
        if (failure != null) {
            result.put("buildError", Map.of("message", failure.message(), "location", location(failure.lines())));
        }
        return Map.of(
                "result.json",
                ByteString.copyFrom(OciJson.write(result)),
                "result.txt",
                ByteString.copyFromUtf8(shown.toString()),
                "result.statuscode",
                ByteString.copyFromUtf8(failure != null || !warnings.isEmpty() ? "1" : "0"),
                "version",
                ByteString.copyFromUtf8(VERSION));
    }
}
