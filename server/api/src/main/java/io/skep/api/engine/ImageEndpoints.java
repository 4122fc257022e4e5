package io.skep.api.engine;

import io.skep.api.http.Call;
import io.skep.api.http.Filters;
import io.skep.api.http.JsonIn;
import io.skep.api.http.JsonOut;
import io.skep.api.http.Reply;
import io.skep.api.http.ResponseOutputStream;
import io.skep.api.http.Router;
import io.skep.api.http.TimeParameters;
import io.skep.api.json.ImageInspectJson;
import io.skep.api.json.RecordJson;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.stack.DeclaredVolumes;
import io.skep.apitypes.stack.StackRoutes;
import io.skep.common.ApiVersion;
import io.skep.engine.container.Container;
import io.skep.engine.container.ContainerConfigMerger;
import io.skep.engine.gate.UpdateWatch;
import io.skep.engine.record.Config;
import io.skep.engine.record.ImageInspect;
import io.skep.engine.record.ImageSummary;
import io.skep.image.ImageDistribution;
import io.skep.image.ImageFilter;
import io.skep.image.ImageProgress;
import io.skep.image.Images;
import io.skep.image.RemoteImage;
import io.skep.image.distribution.RegistryCredentials;
import io.skep.image.oci.OciPlatform;
import io.skep.operations.EngineProvider;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** Image endpoints: pull, push, list, inspect, tag, commit, save, load and remove. */
public final class ImageEndpoints {
    private static final String REGISTRY_AUTH = "X-Registry-Auth";
    private static final ApiVersion WITH_DESCRIPTORS = ApiVersion.parse("1.48");
    private static final ApiVersion WITH_CONTAINER_COUNTS = ApiVersion.parse("1.51");
    private static final ApiVersion WITH_MANIFESTS = ApiVersion.parse("1.47");
    private static final ApiVersion WITHOUT_VIRTUAL_SIZE = ApiVersion.parse("1.44");

    private final EngineProvider engineProvider;

    public ImageEndpoints(EngineProvider engineProvider) {
        this.engineProvider = engineProvider;
    }

    public void addTo(Router router) {
        router.add("GET", "/images/json", this::list);
        router.addStreamed("POST", "/images/create", this::create);
        router.add("GET", "/images/get", call -> save(call, call.query().getOrDefault("names", List.of())));
        router.add("GET", "/images/search", call -> {
            throw new ApiException(
                    501,
                    "searching registries is not supported; search on the registry's website, then run docker pull");
        });
        router.addStreamed("POST", "/images/load", this::load);
        router.add("POST", "/images/prune", this::prune);
        router.add("GET", "/images/{name...}/json", this::inspect);
        router.add("GET", "/images/{name...}/history", this::history);
        router.add("GET", "/images/{name...}/attestations", this::attestations);
        router.add("GET", "/images/{name...}/get", call -> save(call, List.of(call.path("name"))));
        router.add("POST", "/images/{name...}/push", this::push);
        router.add("POST", "/images/{name...}/tag", this::tag);
        router.add("DELETE", "/images/{name...}", this::remove);
        router.add("GET", "/distribution/{name...}/json", this::distribution);
        router.add(
                StackRoutes.IMAGE_VOLUMES,
                call -> volumes(call.raw(), call.query().offline()));
        router.add(
                StackRoutes.PULL_IMAGE,
                Router.InputMode.WHOLE,
                call -> pull(call.raw(), call.path("name"), call.query().platform()));
        router.add("POST", "/auth", this::login);
        router.add("POST", "/commit", this::commit);
    }

    private Images images() {
        return engineProvider.engine().images();
    }

    private Reply list(Call call) {
        Filters filters = call.filters("before", "dangling", "label", "label!", "reference", "since", "until");
        boolean manifests = call.flag("manifests") && call.version().compareTo(WITH_MANIFESTS) >= 0;
        boolean identities = call.flag("identity") && !call.version().before(1, 54);
        if (identities && !manifests) {
            throw new ApiException(400, "conflicting options: identity requires manifests=1");
        }
        List<ImageSummary> summaries = new ArrayList<>();
        for (ImageSummary each : images().queries().list(filter(filters), call.flag("shared-size"), manifests)) {
            ImageSummary.Builder summary = each.toBuilder();
            if (identities) {
                images().queries().addIdentities(summary);
            }
            if (call.version().compareTo(WITHOUT_VIRTUAL_SIZE) < 0) {
                summary.setVirtualSize(each.getSize());
            }
            if (call.version().compareTo(WITH_CONTAINER_COUNTS) < 0) {
                summary.setContainers(-1);
            }
            if (call.version().compareTo(WITH_DESCRIPTORS) < 0) {
                summary.clearTarget();
            }
            if (call.version().compareTo(WITHOUT_VIRTUAL_SIZE) < 0 && each.getRepoTagsCount() == 0) {
                // The placeholders that old clients expect for an untagged image.
                if (each.getRepoDigestsCount() == 0) {
                    summary.addRepoDigests("<none>@<none>");
                }
                summary.addRepoTags("<none>:<none>");
            }
            summaries.add(summary.build());
        }
        return Reply.json(RecordJson.array(summaries));
    }

    static ImageFilter filter(Filters filters) {
        Instant now = Instant.now();
        return new ImageFilter(
                List.copyOf(filters.get("before")),
                List.copyOf(filters.get("since")),
                filters.has("dangling") ? Optional.of(filters.flag("dangling")) : Optional.empty(),
                List.copyOf(filters.get("label")),
                List.copyOf(filters.get("label!")),
                List.copyOf(filters.get("reference")),
                filters.get("until").stream()
                        .map(text -> TimeParameters.parseTimeOrDuration("until", text, now))
                        .toList());
    }

    private static String auth(Call call) {
        String header = call.header(REGISTRY_AUTH);
        return header == null ? "" : header;
    }

    private Reply create(Call call) throws InterruptedException {
        String platform = call.query("platform");
        String source = call.query("fromSrc");
        String tag = call.query("tag");
        Images images = images();
        if (source.equals("-")) {
            return ProgressReply.of(progress -> {
                String id = images.importFiles(
                        call.input(),
                        call.query("repo"),
                        tag,
                        platform,
                        call.query().getOrDefault("changes", List.of()),
                        call.query("message"));
                progress.accept(new ImageProgress.Status("", id));
            });
        }
        if (!source.isEmpty()) {
            throw new ApiException(
                    501, "importing from a URL is not supported; download " + source + " and import the file");
        }
        String image = call.query("fromImage");
        if (image.isEmpty()) {
            throw new ApiException(400, "missing parameter: expected fromImage or fromSrc");
        }
        if (tag.isEmpty() && !isTagged(image)) {
            return ProgressReply.of(progress -> images.distribution().pullAll(image, platform, auth(call), progress));
        }
        String name = tag.isEmpty() ? image : image + (tag.contains(":") ? "@" : ":") + tag;
        return pull(call, name, platform);
    }

    private Reply pull(Call call, String name, String platform) throws InterruptedException {
        Images images = images();
        UpdateWatch updates = engineProvider.containers().updates();
        return ProgressReply.of(progress -> {
            images.distribution().pull(name, platform, auth(call), progress);
            updates.pulled(name).ifPresent(text -> progress.accept(new ImageProgress.Status("", text)));
        });
    }

    private static boolean isTagged(String name) {
        return name.indexOf('@') >= 0 || name.lastIndexOf(':') > name.lastIndexOf('/');
    }

    private Reply push(Call call) throws InterruptedException {
        Images images = images();
        String platform = platform(call.query("platform"));
        return ProgressReply.of(progress ->
                images.distribution().push(call.path("name"), call.query("tag"), platform, auth(call), progress));
    }

    /** Reads a platform, which newer clients write as an object. */
    private static String platform(String text) {
        if (!text.startsWith("{")) {
            return text;
        }
        JsonIn json = JsonIn.parse(text.getBytes(StandardCharsets.UTF_8));
        return new OciPlatform(
                        json.text("os"),
                        json.text("architecture"),
                        json.text("variant"),
                        json.text("os.version"),
                        List.of())
                .toString();
    }

    private static List<String> platforms(Call call, String parameter) {
        return call.query().getOrDefault(parameter, List.of()).stream()
                .filter(each -> !each.isEmpty())
                .map(ImageEndpoints::platform)
                .toList();
    }

    private Reply inspect(Call call) {
        boolean manifests = call.flag("manifests") && call.version().compareTo(WITH_DESCRIPTORS) >= 0;
        ImageInspect.Builder inspect =
                images().queries().inspect(call.path("name"), platform(call.query("platform")), manifests).toBuilder();
        if (call.version().compareTo(WITHOUT_VIRTUAL_SIZE) < 0) {
            inspect.setVirtualSize(inspect.getSize());
        }
        if (call.version().compareTo(WITH_DESCRIPTORS) < 0) {
            inspect.clearTarget();
        }
        if (!call.version().before(1, 53)) {
            images().queries().identity(inspect.getId()).ifPresent(inspect::setIdentity);
        }
        return Reply.json(ImageInspectJson.write(inspect.build(), call.version()));
    }

    private Reply attestations(Call call) {
        if (call.version().before(1, 55)) {
            throw new ApiException(400, "GET /images/{name:.*}/attestations requires minimum API version 1.55");
        }
        if (platforms(call, "platform").size() > 1) {
            throw new ApiException(400, "only one platform value is currently supported");
        }
        List<String> types = call.query().getOrDefault("type", List.of()).stream()
                .map(String::strip)
                .filter(type -> !type.isEmpty())
                .toList();
        return Reply.json(RecordJson.array(images().queries()
                .attestations(call.path("name"), platform(call.query("platform")), types, call.flag("statement"))));
    }

    private Reply history(Call call) {
        return Reply.json(
                RecordJson.array(images().queries().history(call.path("name"), platform(call.query("platform")))));
    }

    private Reply tag(Call call) {
        images().tag(call.path("name"), call.query("repo"), call.query("tag"));
        return Reply.empty(201);
    }

    private Reply remove(Call call) {
        List<String> platforms = platforms(call, "platforms");
        return Reply.json(RecordJson.array(
                platforms.isEmpty()
                        ? images().removal().remove(call.path("name"), call.flag("force"))
                        : images().removal().removePlatforms(call.path("name"), platforms, call.flag("force"))));
    }

    private Reply prune(Call call) {
        return Reply.json(RecordJson.object(
                engineProvider.engine().pruneImages(filter(call.filters("dangling", "label", "label!", "until")))));
    }

    private Reply commit(Call call) throws InterruptedException {
        Container container = engineProvider.containers().require(call.query("container"));
        String id = images().commit(
                        container,
                        ContainerConfigMerger.forCommit(
                                RecordJson.read(call, Config.getDefaultInstance()),
                                container.record().getConfig()),
                        call.query("repo"),
                        call.query("tag"),
                        call.query("author"),
                        call.query("comment"),
                        call.query("pause").isEmpty() || call.flag("pause"),
                        call.query().getOrDefault("changes", List.of()).stream()
                                .flatMap(String::lines)
                                .toList());
        return Reply.json(201, JsonOut.object(out -> out.text("Id", id)));
    }

    private Reply login(Call call) throws InterruptedException {
        JsonIn request = call.json();
        String identityToken = images().distribution()
                .login(
                        request.text("serveraddress"),
                        new RegistryCredentials(
                                request.text("username"),
                                request.text("password"),
                                request.text("identitytoken"),
                                request.text("registrytoken")));
        return Reply.json(JsonOut.object(out -> {
            out.text("IdentityToken", identityToken);
            out.text("Status", "Login Succeeded");
        }));
    }

    private Reply distribution(Call call) throws InterruptedException {
        ImageDistribution.Description distribution = images().distribution().describe(call.path("name"), auth(call));
        return Reply.json(JsonOut.object(out -> {
            RecordJson.write(out, "Descriptor", distribution.descriptor());
            out.tree(
                    "Platforms",
                    distribution.platforms().stream().map(RecordJson::fields).toList());
        }));
    }

    /** A Skep extension: the paths that an image of this node, another node or a registry declares as volumes. */
    private DeclaredVolumes volumes(Call call, boolean offline) throws InterruptedException {
        String name = call.path("name");
        List<String> paths;
        if (offline || images().queries().has(name)) {
            paths = images().queries().inspect(name, "", false).getConfig().getVolumesList();
        } else {
            try (RemoteImage image = images().distribution().open(name, auth(call), false)) {
                paths = image.config().object("config").keys("Volumes");
            } catch (IOException e) {
                throw new ApiException(404, "failed to read image " + name + ": " + e.getMessage());
            }
        }
        return new DeclaredVolumes(paths);
    }

    private Reply load(Call call) throws InterruptedException {
        Images images = images();
        List<String> platforms = platforms(call, "platform");
        return ProgressReply.withErrorsInStream(progress -> images.load(call.input(), platforms, progress));
    }

    private Reply save(Call call, List<String> names) {
        Images images = images();
        List<String> platforms = platforms(call, "platform");
        images.requireSavable(names, platforms);
        return new Reply.Streamed(200, "application/x-tar", out -> {
            try (OutputStream pieces = ResponseOutputStream.buffered(out)) {
                images.save(names, platforms, pieces);
            }
        });
    }
}
