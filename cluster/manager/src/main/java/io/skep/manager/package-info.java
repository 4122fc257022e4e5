/**
 * The manager: assembles the CA, dispatcher, log broker, relays and leader into one gRPC server.
 *
 * <ul>
 *   <li>{@link Manager}, {@link ControlPlane}, {@link ClusterAccess}: {@code ControlPlane} is a manager without
 *       sockets, files and keys.
 *   <li>{@link WitnessRole}: a witness passes the leadership on.
 * </ul>
 */
@NullMarked
package io.skep.manager;

import org.jspecify.annotations.NullMarked;
