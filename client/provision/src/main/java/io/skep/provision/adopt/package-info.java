/**
 * {@code skep cluster adopt}: replaces the managers of a running Docker swarm with Skep, and back.
 *
 * <ul>
 *   <li>{@link Adoption}, {@link AdoptionUndo}, {@link AdoptionJournal}: the order of a swarm's adoption and of its
 *       undo.
 *   <li>{@link ComposeHostsAdoption}, {@link KeptProjects}, {@link AppCheck}, {@link AdoptionRollback}: the same for
 *       Compose hosts; one joins as a worker and enters {@code cluster.yaml} once its apps respond, so an undo changes
 *       neither the quorum nor the file.
 *   <li>{@link ProjectConversion}, {@link NetworkMapping}: turns one project of a Skep node into a stack.
 * </ul>
 */
@NullMarked
package io.skep.provision.adopt;

import org.jspecify.annotations.NullMarked;
