/** Names and references of stored objects, for the control plane and for readers of backups. */
@NullMarked
package io.skep.store.view;

import org.jspecify.annotations.NullMarked;
