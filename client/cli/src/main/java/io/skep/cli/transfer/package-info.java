/** The client's side of volume imports and exports: the copy protocol of the nodes, on any operating system. */
@NullMarked
package io.skep.cli.transfer;

import org.jspecify.annotations.NullMarked;
