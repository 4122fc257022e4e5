package io.skep.builder.buildkit.export;

import io.skep.builder.buildkit.frontend.FrontendOptions;
import io.skep.builder.buildkit.history.BuildRecords;
import io.skep.builder.plan.BaseImage;
import io.skep.builder.plan.BuildPlan;
import io.skep.builder.plan.BuildStep;
import io.skep.builder.plan.RemoteUrl;
import io.skep.common.EngineException;
import io.skep.image.oci.OciPlatform;
import io.skep.image.oci.Reference;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** The SLSA provenance of the build for one platform, as an in-toto statement in BuildKit's format. */
public final class Provenance {
    public static final String ATTEST = "attest:";
    private static final String OPTION = ATTEST + "provenance";

    /** The default that buildx adds to every build. Ignored, because it would change the digest on each rebuild. */
    private static final String NOT_REQUESTED = "mode=min,inline-only=true";

    private static final String BUILD_TYPE = "https://mobyproject.org/buildkit@v1";
    private static final String BUILD_TYPE_V1 =
            "https://github.com/moby/buildkit/blob/master/docs/attestations/slsa-definitions.md";
    private static final String VCS = "vcs:";
    private static final Set<String> OPTIONS =
            Set.of("type", "mode", "version", "builder-id", "inline-only", "reproducible", "disabled", "filename");

    /**
     * The options of {@code --provenance}.
     *
     * @param max whether build arguments, labels, secret IDs and the Dockerfile are included
     * @param v1 SLSA 1.0 instead of 0.2
     * @param inlineOnly whether it is attached only to an image that is pushed or has an index anyway
     * @param fileName the file name in local and tar outputs
     */
    public record Request(
            boolean max, boolean v1, boolean inlineOnly, boolean reproducible, String builderId, String fileName) {
        /** Parses the attestation options, and throws an {@link EngineException} for an unsupported one. */
        public static Optional<Request> of(FrontendOptions build) {
            build.options().forEach((name, value) -> {
                if (name.startsWith(ATTEST)
                        && !name.equals(OPTION)
                        && !parse(value).flag("disabled", false)) {
                    throw EngineException.invalid("attestation " + name.substring(ATTEST.length())
                            + " is not supported: Skep generates only provenance; build without it");
                }
            });
            String text = build.options().getOrDefault(OPTION, NOT_REQUESTED);
            OutputOptions options = parse(text);
            if (text.equals(NOT_REQUESTED) || options.flag("disabled", false)) {
                return Optional.empty();
            }
            options.requireKnown(OPTIONS::contains);
            if (!Set.of("", "min", "max", "full").contains(options.get("mode"))) {
                throw options.invalid("mode", "expected min or max");
            }
            if (!Set.of("", "v0.2", "v1").contains(options.get("version"))) {
                throw options.invalid("version", "expected v0.2 or v1");
            }
            String fileName = options.has("filename") ? options.get("filename") : "provenance.json";
            if (!fileName.matches("\\w[\\w.-]*")) {
                throw options.invalid("filename", "expected a file name without a directory");
            }
            return Optional.of(new Request(
                    !options.get("mode").equals("min"),
                    options.get("version").equals("v1"),
                    options.flag("inline-only", false),
                    options.flag("reproducible", false),
                    options.get("builder-id"),
                    fileName));
        }

        /** Reads one line of CSV with {@code key=value} fields. */
        private static OutputOptions parse(String text) {
            Map<String, String> values = new HashMap<>();
            for (String field : text.split(",(?=(?:[^\"]*+\"[^\"]*+\")*+[^\"]*+$)", -1)) {
                String[] pair = field.replaceAll("^\"|\"$", "").split("=", 2);
                if (!field.isEmpty()) {
                    values.put(pair[0], pair.length > 1 ? pair[1] : "");
                }
            }
            return new OutputOptions("provenance attestation", values);
        }
    }

    /** The build invocation, shared by all platforms. */
    public record Invocation(
            String id, FrontendOptions options, String dockerfile, Instant started, Instant finished) {}

    private final Request request;
    private final Invocation invocation;
    private final Map<String, Object> materials = new TreeMap<>();
    private final Map<String, Object> secrets = new TreeMap<>();
    private final Map<String, Object> agents = new TreeMap<>();

    /**
     * Collects the inputs of a build.
     *
     * @param plan null if another node planned it, which leaves the materials unknown
     */
    public Provenance(
            Request request,
            Invocation invocation,
            @Nullable BuildPlan plan,
            Function<BaseImage, Optional<String>> manifestDigests) {
        this.request = request;
        this.invocation = invocation;
        for (BuildStep step : plan == null ? Set.<BuildStep>of() : plan.steps()) {
            switch (step) {
                case BuildStep.Base(BaseImage image, BuildStep.Label _) ->
                    manifestDigests
                            .apply(image)
                            .ifPresent(digest -> material(packageUrl(image.name(), image.platform()), digest));
                case BuildStep.Copy copy ->
                    copy.remoteSources().forEach(each -> material(each.remote().address(), each.checksum()));
                case BuildStep.Run run -> {
                    run.secrets()
                            .forEach(each ->
                                    secrets.put(each.id(), object("id", each.id(), "optional", !each.isRequired())));
                    run.sshAgents()
                            .forEach(each ->
                                    agents.put(each.id(), object("id", each.id(), "optional", !each.isRequired())));
                }
                default -> {
                    // No external input.
                }
            }
        }
    }

    Request request() {
        return request;
    }

    String predicateType() {
        return "https://slsa.dev/provenance/" + (request.v1() ? "v1" : "v0.2");
    }

    private void material(String address, String checksum) {
        String uri = RemoteUrl.redactCredentials(address);
        materials.put(uri, checksum.isEmpty() ? object("uri", uri) : object("uri", uri, "digest", digest(checksum)));
    }

    /** A checksum without an algorithm is a git commit. */
    private static Map<String, Object> digest(String checksum) {
        int colon = checksum.indexOf(':');
        return Map.of(colon < 0 ? "sha1" : checksum.substring(0, colon), checksum.substring(colon + 1));
    }

    /** Returns the package URL of an image, such as {@code pkg:docker/alpine@3.20?platform=linux%2Famd64}. */
    static String packageUrl(String name, OciPlatform platform) {
        Reference image = Reference.parse(name).orLatest();
        return "pkg:docker/" + image.familiarRepository().replace(":", "%3A") + "@" + encoded(image.version())
                + "?platform=" + encoded(platform.toString());
    }

    private static String encoded(String text) {
        return URLEncoder.encode(text, StandardCharsets.UTF_8);
    }

    /** Returns the statement about subjects, given as their digests by name. */
    Map<String, Object> statement(Map<String, String> subjects) {
        List<Object> listed = new ArrayList<>();
        new TreeMap<>(subjects).forEach((name, digest) -> listed.add(object("name", name, "digest", digest(digest))));
        return object(
                "_type",
                "https://in-toto.io/Statement/v0.1",
                "predicateType",
                predicateType(),
                "subject",
                listed,
                "predicate",
                request.v1() ? predicateV1() : predicateV02());
    }

    /** The materials are never declared complete: the context, and whatever RUN downloads, are not among them. */
    private Map<String, Object> predicateV02() {
        return object(
                "builder", object("id", request.builderId()),
                "buildType", BUILD_TYPE,
                "materials", List.copyOf(materials.values()),
                "invocation",
                        object(
                                "configSource", configSource("entryPoint"),
                                "parameters", parameters(),
                                "environment",
                                        object("platform", OciPlatform.host().toString())),
                "metadata",
                        object(
                                "buildInvocationID",
                                invocation.id(),
                                "buildStartedOn",
                                invocation.started().toString(),
                                "buildFinishedOn",
                                invocation.finished().toString(),
                                "completeness",
                                object("parameters", request.max(), "environment", true, "materials", false),
                                "reproducible",
                                request.reproducible(),
                                BUILD_TYPE + "#metadata",
                                metadata()));
    }

    private Map<String, Object> predicateV1() {
        return object(
                "buildDefinition",
                        object(
                                "buildType", BUILD_TYPE_V1,
                                "resolvedDependencies", List.copyOf(materials.values()),
                                "externalParameters",
                                        object("configSource", configSource("path"), "request", parameters()),
                                "internalParameters",
                                        object(
                                                "builderPlatform",
                                                OciPlatform.host().toString())),
                "runDetails",
                        object(
                                "builder", object("id", request.builderId()),
                                "metadata",
                                        object(
                                                "invocationId", invocation.id(),
                                                "startedOn",
                                                        invocation.started().toString(),
                                                "finishedOn",
                                                        invocation.finished().toString(),
                                                "buildkit_completeness",
                                                        object("request", request.max(), "resolvedDependencies", false),
                                                "buildkit_reproducible", request.reproducible(),
                                                "buildkit_metadata", metadata())));
    }

    private Map<String, Object> configSource(String pathField) {
        Map<String, Object> source = object(pathField, invocation.options().dockerfileName());
        String context = invocation.options().get("context");
        if (!context.isEmpty()) {
            source.put("uri", RemoteUrl.redactCredentials(context));
        }
        return source;
    }

    private Map<String, Object> parameters() {
        Map<String, Object> arguments = new TreeMap<>();
        invocation.options().options().forEach((name, value) -> {
            boolean detail = name.startsWith(FrontendOptions.BUILD_ARGUMENT) || name.startsWith(FrontendOptions.LABEL);
            if (detail
                    ? request.max()
                    : name.equals("target") || name.equals("no-cache") || name.startsWith(FrontendOptions.CONTEXT)) {
                arguments.put(name, BuildRecords.redacted(name, value));
            }
        });
        Map<String, Object> parameters = object("frontend", "dockerfile.v0", "args", arguments);
        if (request.max()) {
            parameters.put("secrets", List.copyOf(secrets.values()));
            parameters.put("ssh", List.copyOf(agents.values()));
        }
        return parameters;
    }

    private Map<String, Object> metadata() {
        Map<String, Object> vcs = new TreeMap<>();
        invocation.options().options().forEach((name, value) -> {
            if (name.startsWith(VCS)) {
                vcs.put(name.substring(VCS.length()), RemoteUrl.redactCredentials(value));
            }
        });
        Map<String, Object> metadata = object("vcs", vcs);
        if (request.max()) {
            byte[] text = RemoteUrl.redactCredentials(invocation.dockerfile()).getBytes(StandardCharsets.UTF_8);
            metadata.put(
                    "source",
                    object(
                            "infos",
                            List.of(object(
                                    "filename", invocation.options().dockerfileName(),
                                    "language", "Dockerfile",
                                    "data", Base64.getEncoder().encodeToString(text)))));
        }
        return metadata;
    }

    /** Returns a JSON object of alternating names and values. */
    private static Map<String, Object> object(Object... namesAndValues) {
        Map<String, Object> object = new TreeMap<>();
        for (int i = 0; i < namesAndValues.length; i += 2) {
            object.put((String) namesAndValues[i], namesAndValues[i + 1]);
        }
        return object;
    }
}
