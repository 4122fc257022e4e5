/**
 * {@code skep exec}, {@code run}, {@code cp} and {@code forward}: the commands that reach into containers.
 *
 * <p>{@code ServiceResolver} in {@code cli.service} resolves the names that they take. Start with
 * {@link ProcessSession}, {@link OneOffConnection} and {@link ContainerCopy}.
 */
@NullMarked
package io.skep.cli.container;

import org.jspecify.annotations.NullMarked;
