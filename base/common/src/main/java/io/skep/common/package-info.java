/**
 * Small types shared by several modules: errors, events, node conditions, digests, JSON parsing and templates.
 *
 * <ul>
 *   <li>{@link EngineException}, {@link EngineEvent}, {@link NodeConditions}, {@link Digests}, {@link Template},
 *       {@link Subnet}: errors, events, node conditions, digests, templates, subnets.
 *   <li>{@link ReferenceGrammar}, {@link CpuArchitecture}, {@link EditDistance}: image reference syntax, architecture
 *       names, spelling suggestions.
 *   <li>{@link VersionTag}: versions in image tags, and their order.
 *   <li>{@link JsonParser}, {@link JsonView}, {@link Times}, {@link HostAndPort}, {@link RpcErrors}: JSON, times,
 *       addresses, gRPC error texts.
 *   <li>{@link LeaderRunner}, {@link LeaderJob}, {@link ChildJvm}: a feature's work on the leader; keeps large
 *       libraries in a child process.
 *   <li>{@link Timings}: durations of operations, for metrics.
 *   <li>{@link ByteSizes}, {@link HumanDuration}, {@link GoDuration}: sizes, ages and duration settings, as
 *       {@code skep} prints them.
 * </ul>
 */
@NullMarked
package io.skep.common;

import org.jspecify.annotations.NullMarked;
