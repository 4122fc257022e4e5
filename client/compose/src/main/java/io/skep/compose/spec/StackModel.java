package io.skep.compose.spec;

import io.skep.apitypes.stack.StackFiles;
import io.skep.compose.file.ComposeNode;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The objects of a stack. Names are those in the cluster, and each origin is the place in the files to report errors
 * at.
 *
 * @param services dependencies before the services that need them
 * @param inactiveServices the services whose profiles are not active
 */
public record StackModel(
        String name,
        ComposeNode origin,
        List<Network> networks,
        List<Data> data,
        List<Service> services,
        Set<String> inactiveServices,
        List<Shipment> shipments,
        Local local) {

    /**
     * What a stack has to do with the computer that deploys it.
     *
     * @param namesStack whether the stack has the name of its directory or files
     * @param unshipped the absolute sources that have files there
     * @param source the files to store with the deployment, if any
     */
    public record Local(
            boolean namesStack,
            List<ComposeNode> unshipped,
            @Nullable StackFiles source) {}

    public StackModel withSource(@Nullable StackFiles source) {
        return new StackModel(
                name,
                origin,
                networks,
                data,
                services,
                inactiveServices,
                shipments,
                new Local(local.namesStack(), local.unshipped(), source));
    }

    /** A network, with the body of the request that creates it. */
    public record Network(String name, ComposeNode origin, boolean external, Map<String, Object> spec) {}

    /**
     * A secret or a config.
     *
     * @param spec the body of the request that creates it
     */
    public record Data(DataKind kind, String name, ComposeNode origin, boolean external, Map<String, Object> spec) {}

    /** Secrets and configs differ only in the names of their fields. */
    public enum DataKind {
        SECRET("secret", "Secret"),
        CONFIG("config", "Config");

        private final String word;
        private final String prefix;

        DataKind(String word, String prefix) {
            this.word = word;
            this.prefix = prefix;
        }

        public String word() {
            return word;
        }

        /** Returns the key in a Compose file, which is also the path in the API. */
        public String plural() {
            return word + "s";
        }

        /** Returns a field such as {@code SecretID} or {@code Secrets}. */
        public String field(String suffix) {
            return prefix + suffix;
        }
    }

    /** A service. Its spec refers to networks, secrets and configs by name only, and to the image as the file does. */
    public record Service(
            String name,
            ComposeNode origin,
            Map<String, Object> spec,
            @Nullable Build build) {
        public String image() {
            return origin.get("image").text();
        }

        /** Returns whether {@code compose up} restarts it when it replaces the service with this key. */
        public boolean restartsWith(String key) {
            return origin.get("depends_on").get(key).get("restart").flag();
        }

        /** Returns whether {@code compose up} in the foreground shows its logs by default. */
        public boolean isAttached() {
            ComposeNode attach = origin.get("attach");
            return attach.flag() || !attach.isPresent();
        }
    }

    /**
     * How to build a service's image.
     *
     * @param repository a name for the image that is unique in the cluster
     * @param arguments for {@code docker build}, with the context last
     * @param environment the variables that the arguments name, so that no value is on a command line
     * @param dockerfile the standard input of the build, if the Dockerfile is inline
     */
    public record Build(
            String repository,
            List<String> arguments,
            Map<String, String> environment,
            String dockerfile,
            List<String> platforms) {}
}
