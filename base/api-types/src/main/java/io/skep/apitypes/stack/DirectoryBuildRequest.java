package io.skep.apitypes.stack;

import com.google.protobuf.ByteString;
import java.util.List;
import java.util.Map;

/**
 * The inputs of a build.
 *
 * @param name the image to push
 * @param directories absolute paths by name; the main context is {@code context}
 * @param dockerfile the content of the Dockerfile
 * @param ignoreFile the content of {@code .dockerignore}
 * @param options BuildKit's frontend options, such as {@code platform} and {@code build-arg:NAME}
 * @param secrets the build secrets
 * @param logins the registry credentials
 */
public record DirectoryBuildRequest(
        String name,
        Map<String, String> directories,
        ByteString dockerfile,
        ByteString ignoreFile,
        Map<String, String> options,
        List<Secret> secrets,
        List<Login> logins) {
    /**
     * A build secret.
     *
     * @param id its ID in the Dockerfile
     * @param data its content
     */
    public record Secret(String id, ByteString data) {
        /** Omits the secrets. */
        @Override
        public String toString() {
            return "Secret";
        }
    }

    /**
     * The credentials for a registry.
     *
     * @param host the registry
     * @param username empty for an identity token
     * @param secret the password or token
     */
    public record Login(String host, String username, String secret) {
        /** Omits the secrets. */
        @Override
        public String toString() {
            return "Login";
        }
    }
}
