package io.skep.compose.spec;

import io.skep.compose.file.ComposeNode;
import io.skep.compose.file.ProjectPaths;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/** Converts one service's {@code build} to the arguments of {@code docker build}. */
final class BuildConverter {
    private final StackScope scope;
    private final List<String> arguments = new ArrayList<>();
    private final Map<String, String> environment = new LinkedHashMap<>();

    BuildConverter(StackScope scope) {
        this.scope = scope;
    }

    StackModel.Build convert(String key, ComposeNode service) {
        ComposeNode build = service.get("build");
        String context = absolute(build.get("context").text());
        ComposeNode dockerfile = build.get("dockerfile");
        if (build.get("dockerfile_inline").isSet()) {
            if (dockerfile.isSet()) {
                scope.diagnostics()
                        .error(dockerfile, "dockerfile and dockerfile_inline exclude each other; remove one");
            }
            option("file", "-");
        } else if (dockerfile.isSet()) {
            option(
                    "file",
                    ProjectPaths.isRemote(context)
                            ? dockerfile.text()
                            : absolute(ProjectPaths.resolve(build.get("context").text(), dockerfile.text())));
        }
        build.get("args").members().forEach((name, value) -> {
            if (value.isPresent()) {
                option("build-arg", name + "=" + value.text());
            }
        });
        build.get("labels").pairs().forEach((name, value) -> option("label", name + "=" + value));
        build.get("additional_contexts").members().forEach((name, value) -> {
            if (value.text().startsWith("service:")) {
                scope.diagnostics()
                        .error(
                                value,
                                "a build cannot use another service as its context; give that service an image, and use docker-image://IMAGE");
            }
            option("build-context", name + "=" + absolute(value.text()));
        });
        build.get("ssh").pairs().forEach((id, path) -> option("ssh", path.isEmpty() ? id : id + "=" + absolute(path)));
        build.get("ulimits")
                .members()
                .forEach((name, limit) -> option(
                        "ulimit",
                        name + "=" + limit.get("soft").number() + ":"
                                + limit.get("hard").number()));
        build.get("extra_hosts").texts().forEach(host -> option("add-host", host.replaceFirst("=", ":")));
        build.get("secrets").items().forEach(this::secret);
        build.get("cache_from").texts().forEach(value -> option("cache-from", value));
        build.get("cache_to").texts().forEach(value -> option("cache-to", value));
        build.get("entitlements").texts().forEach(value -> option("allow", value));
        build.get("no_cache_filter").texts().forEach(value -> option("no-cache-filter", value));
        build.get("tags").texts().forEach(value -> option("tag", value));
        option("tag", service.get("image").text());
        option("target", build.get("target").text());
        option("network", build.get("network").text());
        option("provenance", build.get("provenance").text());
        option(
                "shm-size",
                build.get("shm_size").isSet()
                        ? String.valueOf(build.get("shm_size").number())
                        : "");
        option("no-cache", build.get("no_cache").flag() ? "true" : "");
        option("pull", build.get("pull").flag() ? "true" : "");
        List<String> platforms =
                build.get("platforms").isSet() || !service.get("platform").isSet()
                        ? build.get("platforms").texts()
                        : List.of(service.get("platform").text());
        option("platform", String.join(",", platforms));
        arguments.add(context);
        String repository = component(scope.project().name()) + "/" + component(key);
        return new StackModel.Build(
                repository,
                arguments,
                environment,
                build.get("dockerfile_inline").text(),
                platforms);
    }

    private void secret(ComposeNode reference) {
        ComposeNode source = reference.get("source");
        ComposeNode secret = scope.declared("secrets", source.text(), source);
        String id = "id=" + reference.get("target").or(source).text();
        if (secret.get("file").isSet()) {
            option(
                    "secret",
                    id + ",\"src=" + absolute(secret.get("file").text()).replace("\"", "\"\"") + "\"");
        } else if (secret.get("environment").isSet()) {
            String variable = "SKEP_BUILD_SECRET_" + environment.size();
            String value = scope.project().variable(secret.get("environment"));
            if (value == null) {
                scope.diagnostics()
                        .error(
                                secret.get("environment"),
                                "the variable " + secret.get("environment").text() + " is not set");
            } else {
                environment.put(variable, value);
                option("secret", id + ",env=" + variable);
            }
        } else if (secret.isPresent()) {
            scope.diagnostics()
                    .error(source, "a build cannot read the cluster's secrets; give the secret a file or environment");
        }
    }

    private void option(String name, String value) {
        if (!value.isEmpty()) {
            arguments.add("--" + name + "=" + value);
        }
    }

    private String absolute(String path) {
        return ProjectPaths.isRemote(path) ? path : scope.project().files().absolute(path);
    }

    /** Returns a name as a valid part of a repository's path. */
    private static String component(String name) {
        return name.toLowerCase(Locale.ROOT).replaceAll("[._-]{2,}", "-").replaceAll("^[._-]|[._-]$", "");
    }
}
