import type { DetailedHTMLProps, ForwardRefExoticComponent, HTMLAttributes, RefAttributes } from "react";
import type { ChatElement, ChatEvents, ChatOptions } from "./index.js";

export interface ChatProps extends ChatOptions, HTMLAttributes<HTMLElement> {
  onOpen?: (detail: ChatEvents["open"]) => void;
  onUnread?: (detail: ChatEvents["unread"]) => void;
  onClosed?: (detail: ChatEvents["closed"]) => void;
}

/** Children with a `slot` replace that part. */
export const Chat: ForwardRefExoticComponent<ChatProps & RefAttributes<ChatElement>>;

type PartProps = DetailedHTMLProps<HTMLAttributes<HTMLElement> & { chat?: string }, HTMLElement>;

declare module "react" {
  namespace JSX {
    interface IntrinsicElements {
      "campanile-list": PartProps;
      "campanile-header": PartProps;
      "campanile-conversation": PartProps;
      "campanile-composer": PartProps;
    }
  }
}
