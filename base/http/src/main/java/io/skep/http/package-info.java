/**
 * The HTTP client with which Skep's own programs call the Docker Engine API.
 *
 * <ul>
 *   <li>{@link ApiClient}, {@link PollLoop}, {@link ApiExchange}, {@link EngineConnection}, {@link PendingSettings}:
 *       the API client and polling loop, over a socket or any byte stream.
 *   <li>{@link DockerSnapshot}, {@link ContainerRequests}, {@link BridgeNetworks}: what an engine has; the requests
 *       that create its containers and networks on another.
 * </ul>
 */
@NullMarked
package io.skep.http;

import org.jspecify.annotations.NullMarked;
