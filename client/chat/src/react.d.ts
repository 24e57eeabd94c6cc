import type { DetailedHTMLProps, ForwardRefExoticComponent, HTMLAttributes, ReactNode, RefAttributes } from "react";
import type { ChatElement, ChatEvents, ChatOptions, CustomMessage } from "./index.js";

export interface ChatProps extends Omit<ChatOptions, "renderCustom">, Omit<HTMLAttributes<HTMLElement>, "onToggle"> {
  /** A plain function, without hooks. If it returns nothing, the chat shows the message's `data.text`. */
  renderCustom?: (message: CustomMessage) => ReactNode;
  onToggle?: (detail: ChatEvents["toggle"]) => void;
  onProblem?: (detail: ChatEvents["problem"]) => void;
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
